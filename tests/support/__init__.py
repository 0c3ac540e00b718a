"""Helpers that several Python test suites share. pyproject.toml puts `tests/` on pytest's path."""
