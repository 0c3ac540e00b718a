"""Several Unix users on one host, with no settings."""

from __future__ import annotations

import json
import subprocess
import sys
import time

import pytest
from lab import Network, Process
from support.cli import CLI
from support.sharer import Sharer
from support.waiting import until

pytestmark = pytest.mark.slow

ROOT, FIRST, SECOND = 0, 61001, 61002
SECRET = "3k9Zq0v7Hh2Lr5Tn8Wc1Yb4Md6Pf0Sg3Ju7Xe9Ai2"


class Host:
    def __init__(self, network):
        self.network, self.host = network, network.hosts[0]

    def prefix(self, user):
        # The capability lets the user read this checkout, wherever it is.
        access = ["--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"]
        switch = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", *access]
        return [*self.network.within(self.host), *switch]

    def join(self, user, **settings):
        sharer = Sharer(self.prefix(user), state_dir="off", **settings)
        return self.network.adopt(self.host, sharer).joined()

    def cli(self, user, *arguments):
        line = [*self.prefix(user), CLI, *arguments]
        return subprocess.run(line, capture_output=True, text=True, check=False)


@pytest.fixture
def host():
    with Network(1) as network:
        yield Host(network)


def assert_apart(first, second):
    for member, name in [(first, "first"), (second, "second")]:
        member.ask(f"node.wait_held(node.share({name!r}, 1), 'present', timeout=30)")
    assert [first.ask("values()"), second.ask("values()")] == [{"first": 1}, {"second": 1}]


@pytest.mark.parametrize("users", [(FIRST, SECOND), (ROOT, FIRST), (FIRST, ROOT)])
def test_users_with_one_cluster_name_stay_apart_and_each_has_a_leader(host, users):
    first, second = map(host.join, users)
    worker = host.join(users[0])
    assert_apart(first, second)
    assert worker.ask("values()") == {"first": 1}
    assert [one.ask("len(node.members())") for one in (first, second, worker)] == [2, 1, 2]
    until("the reason", lambda: f"another user (UID {users[0]})" in second.log())
    for member in first, second:
        member.ask("globals().update(ran=[])")
        member.ask("node.schedule('report', '1s', lambda: ran.append(1)) and None")
    for member in first, second:
        until("the job", lambda member=member: member.ask("ran"))


@pytest.mark.parametrize("is_open_first", [False, True])
def test_seal_off_on_one_side_opens_neither(host, is_open_first):
    settings = [{}, {"seal": "off"}][:: -1 if is_open_first else 1]
    first, second = host.join(FIRST, **settings[0]), host.join(SECOND, **settings[1])
    assert_apart(first, second)
    until("the reason", lambda: f"another user (UID {FIRST})" in second.log())


@pytest.mark.parametrize("settings", [{"secret": SECRET}, {"seal": "off"}], ids=["secret", "off"])
def test_a_secret_or_seal_off_connects_users(host, settings):
    host.join(FIRST, **settings).ask("node.share('flag', 1)")
    assert host.join(SECOND, **settings).ask("values()") == {"flag": 1}
    options = [f"-o{name}={value}" for name, value in settings.items() if name == "secret"]
    done = host.cli(61003, "-c", "shop", *options, "share", "flag", "2")
    assert done.returncode == 0, done.stderr


def test_cli_reaches_its_own_users_cluster_and_says_why_it_reaches_no_other(host):
    first = host.join(FIRST)
    for user in FIRST, ROOT:
        done = host.cli(user, "share", "--type=int", "writer", str(user))
        assert done.returncode == 0, done.stderr
        assert first.ask("values()") == {"writer": user}
    for name in [], ["-c", "shop"]:
        done = host.cli(SECOND, "--timeout=2", *name, "members")
        assert done.returncode == 3
        assert f"another user (UID {FIRST})" in done.stderr

    second = host.join(SECOND)
    assert host.cli(SECOND, "share", "--type=int", "writer", "2").returncode == 0
    done = host.cli(ROOT, "share", "--type=int", "writer", "3")
    assert done.returncode != 0
    assert "several users" in done.stderr
    assert [first.ask("values()"), second.ask("values()")] == [{"writer": 0}, {"writer": 2}]
    done = host.cli(ROOT, "-a", second.ask("node.address"), "--json", "members")
    assert len(json.loads(done.stdout)) == 1


def test_process_on_a_members_former_port_gets_no_packet(host):
    first, worker = host.join(FIRST), host.join(FIRST)
    port = int(worker.ask("node.address").split(":")[1])
    first.pause()
    worker.kill()
    program = (
        "import socket\n"
        "udp = socket.socket(type=socket.SOCK_DGRAM)\n"
        f"udp.bind(('127.0.0.1', {port})), udp.setblocking(False), print(flush=True), input()\n"
        "try: print(udp.recv(2000))\n"
        "except BlockingIOError: print('nothing')\n"
    )
    command = [*host.prefix(SECOND), sys.executable, "-c", program]
    listener = host.network.adopt(host.host, Process(command))
    listener.read_line()
    # A node caches the owner of a port for 100 ms.
    time.sleep(0.1)
    first.resume()
    first.ask("node.share('password', 'hunter2')")
    until("the worker's death", lambda: first.ask("len(node.members())") == 1)
    assert listener.request("") == "nothing"
