"""TTLs count the time that the machine sleeps."""

import os
import shutil
import subprocess
import sys

import pytest

# In a suspend, CLOCK_BOOTTIME advances and CLOCK_MONOTONIC does not.
SHIM = r"""
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
volatile int slept;
int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_BOOTTIME) time->tv_sec += slept;
    return result;
}
"""

PROGRAM = """
import ctypes, sys, time
from cluster_gossip import Node

with Node(bind="127.0.0.1:0") as node:
    for key, ttl in [("brief", 600), ("lasting", 7200)]:
        node.set(key, 1, ttl=ttl)
        node.share(key, 1, ttl=ttl)
        node.ban(key, duration=ttl)
    assert len(node.bans()) == 2
    ctypes.c_int.in_dll(ctypes.CDLL(sys.argv[1]), "slept").value = 3600
    assert not node.get("brief") and node.get("lasting")
    assert [entry.key for entry in node.shared_entries()] == ["lasting"]
    while len(node.bans()) == 2:
        time.sleep(0.01)
    assert [ban.member for ban in node.bans()] == ["lasting"]
"""


@pytest.mark.skipif(
    sys.platform != "linux" or not shutil.which("cc"), reason="needs Linux and a C compiler"
)
def test_entries_shared_values_and_bans_expire_during_sleep(tmp_path):
    shim = str(tmp_path / "sleep.so")
    compiler = ["cc", "-shared", "-fPIC", "-xc", "-o", shim, "-"]
    subprocess.run(compiler, input=SHIM, text=True, check=True)
    environment = {**os.environ, "LD_PRELOAD": shim, "PYTHONPATH": os.pathsep.join(sys.path)}
    subprocess.run([sys.executable, "-c", PROGRAM, shim], env=environment, timeout=60, check=True)
