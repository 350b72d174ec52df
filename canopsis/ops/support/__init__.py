"""Finds what is wrong with a site, and packs what somebody else needs to help."""
