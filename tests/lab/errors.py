"""The errors of the lab."""

import unittest


class LabError(AssertionError):
    """A process or a network command has failed."""


class UnavailableError(LabError, unittest.SkipTest):
    """This system lacks a feature or a permission. pytest skips the test, with this reason."""
