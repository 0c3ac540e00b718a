"""The parts of tools/test.py: the table of suites, their schedule, and readers of their logs."""
