"""Limits before they hurt: when a disk, the memory, the queues or a certificate run out."""
