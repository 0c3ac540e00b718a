"""Hosts, network faults and member processes for tests and benchmarks. See README.md."""

from .dns import NameServer
from .errors import LabError, UnavailableError
from .features import require
from .links import FAR, LOOPBACK, NEAR, Route, delayed_link, second_host
from .namespace import Namespace, isolate
from .network import Network
from .process import Process
from .wire import Wire

__all__ = [
    "FAR",
    "LOOPBACK",
    "NEAR",
    "LabError",
    "NameServer",
    "Namespace",
    "Network",
    "Process",
    "Route",
    "UnavailableError",
    "Wire",
    "delayed_link",
    "isolate",
    "require",
    "second_host",
]
