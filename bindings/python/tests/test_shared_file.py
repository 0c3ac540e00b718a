"""Durable shared values: defaults, waiting for a save, exits, crashes and disk faults."""

from __future__ import annotations

import asyncio
import json
import os
import random
import subprocess
import sys
from pathlib import Path

import cluster_gossip as cg
import pytest
from conftest import PATIENCE, Open, ending, program, run

OPEN = """
node = Node(cluster="durable", bind="127.0.0.1:0", shared_file=sys.argv[1])
"""

# Forks its workers, because starting an interpreter takes much longer than a save. Prints the last
# value of each killed worker that `wait_saved` has confirmed.
SUPERVISOR = f"""
import json, random
workers, kills, seed = map(int, sys.argv[2:])

def start(key):
    reader, writer = os.pipe()
    pid = os.fork()
    if pid == 0:
        os.close(reader)
        {OPEN.strip()}
        for count in range(10**9):
            node.share(key, count)
            node.wait_saved()
            os.write(writer, b"%d\\n" % count)
    os.close(writer)
    return key, pid, os.fdopen(reader)

draw, confirmed = random.Random(seed), dict()
running = [start(str(number)) for number in range(workers)]
for number in range(workers, workers + kills):
    key, pid, counts = running.pop(draw.randrange(workers))
    first = counts.readline()
    os.kill(pid, signal.SIGKILL)
    os.waitpid(pid, 0)
    with counts:
        confirmed[key] = max(map(int, [first, *counts]))
    running.append(start(str(number)))
for _, pid, _ in running:
    os.kill(pid, signal.SIGKILL)
    os.waitpid(pid, 0)
print(json.dumps(confirmed))
"""


def saved(path: Path) -> dict[str, object]:
    with cg.Node(cluster="durable", bind="127.0.0.1:0", shared_file=str(path)) as node:
        return {entry.key: entry.value for entry in node.shared_entries()}


def test_default_yields_to_writes_and_deletions(open_node: Open, tmp_path: Path) -> None:
    node = open_node(shared_file=str(tmp_path / "shared"))
    assert node.share_default("limit", 10) is not None
    assert node.share_default("limit", 11) is None
    node.share("flag", True)
    node.unshare("flag")
    asyncio.run(node.wait_saved_async(PATIENCE))
    node.close()
    node = open_node(shared_file=str(tmp_path / "shared"))
    assert node.share_default("flag", False) is None
    assert {entry.key: entry.value for entry in node.shared_entries()} == {"limit": 10}


def test_wait_without_a_file_names_the_setting(node: cg.Node) -> None:
    with pytest.raises(cg.BadSettingError, match="shared_file"):
        node.wait_saved(PATIENCE)


@pytest.mark.parametrize("end", ["pass", "node.leave(); os._exit(0)", "node.close(); os._exit(0)"])
def test_write_right_before_the_end_is_saved(tmp_path: Path, end: str) -> None:
    run(f"{OPEN}\nnode.share('k', 'v')\n{end}", str(tmp_path / "shared"))
    assert saved(tmp_path / "shared") == {"k": "v"}


@pytest.mark.parametrize("drop", ["pass", "sys.platform = 'win32'; del node"])
def test_exit_handler_saves_without_the_hook_of_the_library(tmp_path: Path, drop: str) -> None:
    """As on Windows, the process ends right after Python's exit handlers."""
    write = "node.share('k', 'v' * 1_000_000)"
    end = "import atexit; atexit._run_exitfuncs(); os._exit(0)"
    run(f"{OPEN}\n{write}\n{drop}\n{end}", str(tmp_path / "shared"))
    assert list(saved(tmp_path / "shared")) == ["k"]


# A file lease blocks other calls of `open`, as an unresponsive disk does.
HANG = """
signal.signal(signal.SIGIO, signal.SIG_IGN)
fcntl.fcntl(os.open(lock, os.O_CREAT), fcntl.F_SETLEASE, fcntl.F_RDLCK)
"""
on_linux = pytest.mark.skipif(sys.platform != "linux", reason="needs file leases and the exit hook")
disk_faults = pytest.mark.parametrize(
    ("fault", "reason"),
    [
        pytest.param("os.mkdir(lock)", "Is a directory", id="error"),
        pytest.param(HANG, "the disk has not responded", id="hang", marks=pytest.mark.slow),
    ],
)


@on_linux
@disk_faults
@pytest.mark.parametrize("end", ["leave_flush", "exit"])
def test_failed_last_save_is_reported(tmp_path, fault, reason, end):
    """Bypasses Python's exit handler, to end as Node.js does on Windows, and as C does."""
    code = f"""{OPEN}
import ctypes, fcntl
from cluster_gossip import _calls
node.share("old", 1)
node.wait_saved()
lock = sys.argv[1] + ".lock"
os.remove(lock)
{fault}
node.share("new", 2)
if sys.argv[2] == "exit":
    ctypes.CDLL(None).exit(0)
try:
    _calls.gossip_leave_flush(node._id)
except TimeoutError:
    os._exit(0)
os._exit(1)
"""
    status, _, err = ending(program(code, str(tmp_path / "shared"), end))
    assert status == 0, err
    assert err.count("its latest shared values may be lost") == 1, err
    assert reason in err


@on_linux
@disk_faults
def test_members_that_exit_together_each_report_a_failed_save(tmp_path, fault, reason):
    code = f"""{OPEN}
import ctypes, fcntl
settings = dict(cluster="durable", bind="127.0.0.1:0", shared_file=sys.argv[1])
nodes = [node, *(Node(seeds=[node.address], **settings) for _ in range(2))]
for each in nodes:
    each.wait_synced()
    each.wait_saved()
lock = sys.argv[1] + ".lock"
if os.path.exists(lock):
    os.remove(lock)
{fault}
for each in nodes:
    each.share(each.id, 1)
ctypes.CDLL(None).exit(0)
"""
    status, _, err = ending(program(code, str(tmp_path / "shared")))
    assert (status, err.count(reason)) == (0, 3), err


@on_linux
def test_failed_flush_does_not_hide_a_failed_save(tmp_path):
    code = f"""{OPEN}
peer = Node(cluster="durable", bind="127.0.0.1:0", seeds=[node.address])
peer.wait_synced()
node.share("old", 1)
node.wait_saved()
node.reconfigure(leave_timeout=0)
os.remove(sys.argv[1] + ".lock")
os.mkdir(sys.argv[1] + ".lock")
peer.kill()
node.share("new", 2)
"""
    _, _, err = ending(program(code, str(tmp_path / "shared")))
    assert "raise leave_timeout" in err
    assert "cannot be saved" in err


def kill_workers(path: Path, workers: int, kills: int) -> None:
    seed = random.randrange(1 << 32)
    print("seed", seed)
    confirmed = json.loads(run(SUPERVISOR, str(path), str(workers), str(kills), str(seed)))
    assert len(confirmed) == kills
    found = saved(path)
    assert [key for key, count in confirmed.items() if found.get(key, -1) < count] == []
    assert not list(path.parent.glob("*.broken*"))


def test_killed_workers_lose_no_saved_write(tmp_path: Path) -> None:
    kill_workers(tmp_path / "shared", workers=3, kills=10)


@pytest.mark.slow
def test_eight_workers_killed_200_times_lose_no_saved_write(tmp_path: Path) -> None:
    kill_workers(tmp_path / "shared", workers=8, kills=200)


def test_stuck_lock_fails_neither_the_open_nor_a_save(open_node: Open, tmp_path: Path) -> None:
    import fcntl

    with open(tmp_path / "shared.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        node = open_node(shared_file=str(tmp_path / "shared"))
        node.share("k", 1)
        node.wait_saved(PATIENCE)
        assert open_node(shared_file=str(tmp_path / "shared")).get_shared("k").value == 1


@pytest.mark.parametrize("stop", ["close", "kill"])
def test_stuck_lock_loses_no_write_of_a_stopping_node(
    open_node: Open, tmp_path: Path, stop: str
) -> None:
    import fcntl

    path = str(tmp_path / "shared")
    with open(tmp_path / "shared.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        node = open_node(shared_file=path)
        node.share("k", 1)
        getattr(node, stop)()
        assert list(tmp_path.glob("shared.pending.*"))
        successor = open_node(shared_file=path)
        assert [entry.value for entry in successor.shared_entries()] == [1]
    successor.close()
    assert sorted(file.name for file in tmp_path.iterdir()) == ["shared", "shared.lock"]
    assert [entry.value for entry in open_node(shared_file=path).shared_entries()] == [1]


def in_small_file_system(folder: Path, code: str) -> None:
    """Runs a program in a mount namespace of its own, where `folder` has room for 256 KiB."""
    unshare = ["unshare", "-m" if os.getuid() == 0 else "-rm"]
    mount = ["mount", "-t", "tmpfs", "-o", "size=256k", "tmpfs", str(folder)]
    try:
        subprocess.run([*unshare, *mount], check=True, capture_output=True)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"no mount namespace: {error}")
    start = f"""
import subprocess
from cluster_gossip import BadSettingError, NoResourcesError
if len(sys.argv) == 2:
    again = open("/proc/self/cmdline").read().split("\\0")[:-1]
    os.execvp("unshare", {unshare} + again + ["inside"])
subprocess.run({mount}, check=True)
"""
    status, out, err = ending(program(start + code, str(folder / "shared")))
    assert (status, out) == (0, "done\n"), err


def test_full_disk_is_reported_and_destroys_nothing(tmp_path: Path) -> None:
    code = f"""{OPEN}
node.share("old", 1)
node.wait_saved()
before = open(sys.argv[1], "rb").read()
subprocess.run(["cp", "/dev/zero", sys.argv[1] + "-filler"], stderr=subprocess.DEVNULL)
node.share("new", 2)
try:
    node.wait_saved()
    sys.exit("the save has succeeded")
except NoResourcesError as error:
    assert "No space left" in str(error), error
assert open(sys.argv[1], "rb").read() == before
with Node(cluster="durable", bind="127.0.0.1:0", shared_file=sys.argv[1]) as second:
    assert [entry.key for entry in second.shared_entries()] == ["old"]
os.remove(sys.argv[1] + "-filler")
node.wait_saved()
node.close()
{OPEN}
assert [entry.key for entry in node.shared_entries()] == ["new", "old"]
print("done")
"""
    in_small_file_system(tmp_path, code)


def test_leave_fails_if_the_last_member_cannot_save(tmp_path: Path) -> None:
    code = f"""{OPEN}
node.wait_saved()
subprocess.run(["cp", "/dev/zero", sys.argv[1] + "-filler"], stderr=subprocess.DEVNULL)
node.share("new", 2)
assert node.leave() is False
print("done")
"""
    in_small_file_system(tmp_path, code)


def test_read_only_disk_fails_the_open(tmp_path: Path) -> None:
    code = f"""{OPEN}
node.close()
subprocess.run(["mount", "-o", "remount,ro", os.path.dirname(sys.argv[1])], check=True)
try:
    {OPEN.strip()}
except BadSettingError as error:
    assert "Read-only" in str(error), error
    print("done")
"""
    in_small_file_system(tmp_path, code)


def test_corrupt_file_fails_the_open_of_a_lone_node(tmp_path):
    path = tmp_path / "shared"
    run(OPEN + "node.share('flag', 1)", str(path))
    path.write_bytes(path.read_bytes()[:-1])
    with pytest.raises(cg.BadSettingError, match="is truncated or corrupt"):
        saved(path)


def test_exit_of_the_last_member_without_a_file_is_reported():
    status, _, err = ending(program(OPEN + "node.share('flag', 1)", ""))
    assert status == 0
    assert err.count("set state_dir or shared_file") == 1, err
