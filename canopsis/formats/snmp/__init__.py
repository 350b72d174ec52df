"""Converts MIBs to a table of OID names, and SNMPTT files to mappers (rules that turn traps into events)."""
