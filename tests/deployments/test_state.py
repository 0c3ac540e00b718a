"""The state directory with real processes, and no settings but seeds and a secret."""

from __future__ import annotations

import itertools
import json
import os
import random
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import Network
from support.cli import CLI
from support.sharer import Sharer
from support.waiting import until

pytestmark = pytest.mark.slow

SECRETS = ["3k9Zq0v7Hh2Lr5Tn8Wc1Yb4Md6Pf0Sg3Ju7Xe9Ai2", "Qm4Tz8Rb1Xv6Nc3Ld9Hs2Wy7Kf0Pg5Je8Ua1Oi4"]

# Kills the process at its Nth call that changes a file, counted from the creation of ARMED.
KILLER = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static int calls;
static void step(void) {
    if (access(getenv("ARMED"), F_OK) == 0
        && __atomic_add_fetch(&calls, 1, __ATOMIC_SEQ_CST) == atoi(getenv("KILL_AT")))
        kill(getpid(), SIGKILL);
}
#define REAL(name) ((typeof(name) *)dlsym(RTLD_NEXT, #name))
int open64(const char *path, int flags, ...) {
    if (flags & (O_WRONLY | O_RDWR)) step();
    return REAL(open64)(path, flags, 0600);
}
ssize_t write(int file, const void *bytes, size_t size) {
    struct stat found;
    if (file > 2 && fstat(file, &found) == 0 && S_ISREG(found.st_mode)) {
        step();
        size = size > 200 ? size / 2 : size;  /* a short write, so that a kill can tear it */
    }
    return REAL(write)(file, bytes, size);
}
int fsync(int file) { step(); return REAL(fsync)(file); }
int unlink(const char *path) { step(); return REAL(unlink)(path); }
int rename(const char *from, const char *to) { step(); return REAL(rename)(from, to); }
"""


@pytest.fixture
def network() -> Iterator[Network]:
    with Network(3) as opened:
        yield opened


def start(network: Network, host: int, *prefix: str, **settings: str) -> Sharer:
    sharer = Sharer([*network.within(host), *prefix], **settings)
    network.adopt(host, sharer)
    return sharer


def alone(network: Network, *prefix: str, **settings: str) -> Sharer:
    """A member on loopback that skips the search for others, which takes a second."""
    return start(network, network.hosts[0], *prefix, bind="127.0.0.1:4711", **settings)


def cluster_settings(network: Network) -> dict[str, str]:
    return {"seeds": ",".join(map(network.address, network.hosts)), "secret": SECRETS[0]}


def start_all(network: Network) -> list[Sharer]:
    started = [start(network, host, **cluster_settings(network)) for host in network.hosts]
    return [sharer.joined() for sharer in started]


def command(network: Network, *arguments: str) -> subprocess.CompletedProcess[str]:
    line = [*network.within(network.hosts[0]), CLI, *arguments]
    return subprocess.run(line, capture_output=True, text=True, check=False)


def wait_for(members: list[Sharer], expected: dict[str, object]) -> None:
    for member in members:
        until("the values", lambda member=member: member.ask("values()") == expected)


def test_no_returned_write_is_lost_when_its_writer_or_every_process_is_killed(network):
    seed = random.randrange(1 << 32)
    print("seed", seed)
    draw, members, written = random.Random(seed), start_all(network), {}
    for number in range(int(os.environ.get("KILLS", "30"))):
        host = draw.randrange(3)
        is_total, is_cut_off = draw.random() < 0.3, draw.random() < 0.3
        if is_cut_off:
            network.disconnect(network.hosts[host])
        written[f"k{number}"] = number
        members[host].send(f"share_and_die('k{number}', {number})")
        assert members[host].wait() == -signal.SIGKILL
        if is_total:
            for member in members:
                member.kill()
        network.reconnect(network.hosts[host])
        if is_total:
            members = start_all(network)
        else:
            members[host] = start(
                network, network.hosts[host], **cluster_settings(network)
            ).joined()
        wait_for(members, written)


def test_burst_of_a_killed_job_without_a_disk_reaches_the_cluster(network):
    members = start_all(network)
    job = start(network, network.hosts[0], state_dir="off", **cluster_settings(network)).joined()
    job.send("[node.share(f'k{n}', n) for n in range(49)], share_and_die('k49', 49)")
    wait_for(members, {f"k{number}": number for number in range(50)})


@pytest.mark.parametrize("size", [2_000, 50_000])
def test_large_value_of_a_killed_job_without_a_disk_reaches_the_cluster(network, size):
    members, written = start_all(network), {}
    for key in "abcde":
        job = start(network, network.hosts[0], state_dir="off", **cluster_settings(network))
        job.joined().send(f"node.set('busy', 1), share_and_die('{key}', 'x' * {size})")
        job.wait()
        written[key] = "x" * size
    wait_for(members, written)


@pytest.mark.parametrize("size", [10, 30_000], ids=["append", "compaction"])
def test_kill_at_each_system_call_leaves_the_old_or_the_new_state(network, tmp_path, size):
    killer, armed = tmp_path / "killer.so", tmp_path / "armed"
    subprocess.run(
        ["cc", "-shared", "-fPIC", "-xc", "-", "-o", killer], input=KILLER, text=True, check=True
    )
    home = network.namespace(network.hosts[0]).state_home
    first = alone(network).joined()
    first.ask("node.share('large', 'x' * 20_000), node.wait_saved(), node.share('k', 'old')")
    first.finish()
    shutil.copytree(home, tmp_path / "before")
    for number in itertools.count(1):
        shutil.copytree(tmp_path / "before", home, dirs_exist_ok=True)
        armed.unlink(missing_ok=True)
        variables = [f"LD_PRELOAD={killer}", f"ARMED={armed}", f"KILL_AT={number}"]
        victim = alone(network, "env", *variables).joined()
        victim.ask("node.wait_saved()")
        armed.touch()
        victim.send(f"node.share('k', 'n' * {size}), node.wait_saved(), os._exit(0)")
        status = victim.wait()
        survivor = alone(network).joined()
        found = survivor.ask("values()")
        survivor.finish()
        allowed = ["n" * size] if status == 0 else ["old", "n" * size]
        assert found in [{"large": "x" * 20_000, "k": value} for value in allowed], number
        shutil.rmtree(home)
        if status == 0:
            break
    assert number > 3, "the kills have hit the save"


def test_damaged_file_is_repaired_by_peers_and_refused_without_them(network):
    members = start_all(network)
    members[0].ask("node.share('k', 1)")
    wait_for(members, {"k": 1})
    members[0].finish()
    [path] = network.namespace(network.hosts[0]).state_home.glob("*/*/shared")
    path.write_bytes(bytes(path.stat().st_size))
    members[0] = start(network, network.hosts[0], **cluster_settings(network)).joined()
    assert members[0].ask("values()") == {"k": 1}
    for member in members:
        member.finish()
    path.write_bytes(path.read_bytes()[:-1])
    failure = start(network, network.hosts[0], **cluster_settings(network)).failure()
    assert str(path) in failure
    assert "delete the file" in failure


def test_laptop_and_two_networked_clusters_of_one_name_share_no_value(network):
    host = network.hosts[0]
    seeds = network.address(host)
    clusters = [{}, *({"seeds": seeds, "secret": secret} for secret in SECRETS)]
    for expected in ([{}] * 3, [{f"k{number}": number} for number in range(3)]):
        for number, settings in enumerate(clusters):
            member = start(network, host, **settings).joined()
            assert member.ask("values()") == expected[number]
            member.ask(f"node.share('k{number}', {number})")
            member.finish()
            assert ("does not load" in member.log()) == (number > 0 and not expected[number])

    listed = json.loads(command(network, "state", "--json").stdout)["directories"]
    assert len(listed) == 3
    assert command(network, "state", "--clear", "shop").returncode == 2
    [laptop] = [one["name"] for one in listed if "loopback" in one["name"]]
    assert command(network, "state", "--clear", laptop).returncode == 0
    assert start(network, host).joined().ask("values()") == {}


@pytest.mark.parametrize(
    "script",
    [
        'mount -t tmpfs -o ro tmpfs "$XDG_STATE_HOME"',
        'mount -t tmpfs tmpfs "$XDG_STATE_HOME"',
        'export HOME="$XDG_STATE_HOME/none"; unset XDG_STATE_HOME',
    ],
    ids=["read-only", "no volume", "no home"],
)
def test_member_without_a_lasting_disk_runs_and_reports_that(network, script):
    member = alone(network, "sh", "-c", f'{script}; exec "$@"', "-").joined()
    assert member.ask("node.share('k', 1) and values()") == {"k": 1}
    assert "does not save shared values for good" in member.ask("node.wait_saved()")
    until("the warning", lambda: "no member saves the shared values" in member.log())
    until("the finding", lambda: "unsaved: " in command(network, "check").stdout)
    assert not list(network.namespace(network.hosts[0]).state_home.iterdir())


def test_full_disk_keeps_the_old_state_and_fails_the_wait(network):
    script = 'mount -t tmpfs -o size=128k tmpfs "$XDG_STATE_HOME"; exec "$@"'
    directory = str(network.namespace(network.hosts[0]).state_home)
    member = alone(network, "sh", "-c", script, "-", state_dir=directory).joined()
    member.ask("node.share('k', 'old'), node.wait_saved()")
    member.ask(f"os.system('cp /dev/zero {directory}/filler')")
    assert "No space left" in member.ask("node.share('k', 'new'), node.wait_saved()")
    member.ask("node.close()")
    member.ask("globals().update(node=cluster_gossip.join('shop'))")
    assert member.ask("values()") == {"k": "old"}


@pytest.mark.parametrize("has_file", [False, True], ids=["state_dir", "shared_file"])
def test_scheduled_run_beside_many_values_writes_little(network, tmp_path, has_file):
    settings = {"shared_file": str(tmp_path / "shared")} if has_file else {}
    workers = [start(network, network.hosts[0], **settings).joined() for _ in range(3)]
    workers[0].ask("len([node.share(f'key/{n}', n) for n in range(100_000)])")
    for worker in workers:
        until("the values", lambda worker=worker: worker.ask("len(values())") == 100_000)
        worker.ask("node.wait_saved(), globals().update(runs=[])")

    def count(code: str) -> int:
        return sum(worker.ask(code) for worker in workers)

    def written() -> int:
        files = (Path(f"/proc/{worker.pid}/io").read_text() for worker in workers)
        return sum(int(text.split("\nwrite_bytes: ")[1].split()[0]) for text in files)

    before = written()
    count("globals().update(job=node.schedule('job', '2s', lambda run: runs.append(1))) or 0")
    until("ten runs", lambda: count("len(runs)") >= 10)
    per_run = (written() - before) / count("len(runs)")
    print("bytes per run:", per_run)
    assert per_run < 20_000
