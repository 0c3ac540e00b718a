"""Gives the tests nodes on the host, which under Wine are the cluster's Linux members."""

from __future__ import annotations

import os
import sys

from target import HOST_BUILD, NAMES, ROOT, WORK

os.environ["CLUSTER_GOSSIP_LIBRARY"] = str(HOST_BUILD / NAMES[sys.platform])
sys.path += [str(ROOT / "bindings/python/src"), str(ROOT / "tests/conformance")]
WORK.mkdir(parents=True, exist_ok=True)
