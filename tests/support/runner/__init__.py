"""The pytest plugins behind run-tests.sh: what a run selects, in which order, and what it reports."""
