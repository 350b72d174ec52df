"""Composes the subject, the text and the links of a message."""
