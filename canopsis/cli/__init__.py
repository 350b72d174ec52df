"""The command-line tools. Each command is a module whose ``main(argv)`` returns the exit code.

Exit codes are 0 for success or healthy, 1 for failure or unhealthy, and 2 for a usage or configuration error.
"""
