"""Finds and installs the tools that builds and tests need. tools/setup.sh is the entry point."""
