"""Coordination between processes through the database: leases, fencing tokens and deduplication."""
