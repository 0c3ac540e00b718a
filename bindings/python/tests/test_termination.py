"""leave_on_signals, in separate processes."""

from __future__ import annotations

import signal
import sys

import pytest
from cluster_gossip import MemberStatus
from conftest import ending, program, until

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX signals")

OPEN = """
node = Node(id="child", cluster=sys.argv[1], bind="127.0.0.1:0", seeds=sys.argv[2])
node.wait_synced()
"""
CALL = "signal.signal(signal.SIGHUP, signal.SIG_DFL)\nleave_on_signals()\n"
READY = "print('ready')\n"

BLOCKING_JOB = """
def work(lead):
    print("ready")
    lead.wait_end()
    for number in (signal.SIGTERM, signal.SIGHUP):
        os.kill(os.getpid(), number)
    time.sleep(0.05)
    print("stopped")
with node:
    node.run_as_leader("job", work, quorum=0)
"""
ASYNC_JOB = """
import asyncio
async def work(lead):
    try:
        print("ready")
        await asyncio.Event().wait()
    finally:
        await asyncio.sleep(0.05)
        print("stopped")
asyncio.run(node.run_as_leader_async("job", work, quorum=0))
"""
ASYNC_JOB_WITH_BACKLOG = """
import asyncio
async def main():
    stopped = asyncio.Event()
    async def handle(message):
        await stopped.wait()
        await asyncio.sleep(0.05)
        print(message.value)
    async def work(lead):
        try:
            node.send("jobs", 1), node.send("jobs", 2)
            print("ready")
            await asyncio.Event().wait()
        finally:
            stopped.set()
    node.reconfigure(leave_timeout=60)
    node.on_request_async("jobs", handle)
    await node.run_as_leader_async("job", work, quorum=0)
asyncio.run(main())
"""
JOB_ON_A_THREAD = """
def work(lead):
    print("ready")
    lead.wait_end()
    print("stopped")
threading.Thread(target=node.run_as_leader, args=("job", work), kwargs={"quorum": 0}).start()
"""
WRITING_LOOP = READY + "while True: node.set('k', 1); time.sleep(0.001)"
HUNG_CALLBACK = """
node.set("k", 1)
node.on_change(lambda _: (print("ready"), threading.Event().wait()), initial=True)
node.reconfigure(leave_timeout=0.5)
threading.Event().wait()
"""


@pytest.fixture
def start(node):
    children = []

    def start_child(code):
        children.append(program(code, node.setting("cluster"), node.address))
        assert children[-1].stdout.readline() == "ready\n", ending(children[-1])
        return children[-1]

    yield start_child
    for child in children:
        child.kill()
        child.communicate()


def assert_left(node):
    def gone():
        ends = (MemberStatus.LEFT, MemberStatus.DEAD)
        return [member.status for member in node.members(departed=True) if member.status in ends]

    assert until("the child is gone", gone) == [MemberStatus.LEFT]


@pytest.mark.parametrize(
    ("code", "name", "output"),
    [
        pytest.param(BLOCKING_JOB, "SIGTERM", "stopped\n", id="blocking job"),
        pytest.param(ASYNC_JOB, "SIGHUP", "stopped\n", id="async job"),
        pytest.param(ASYNC_JOB_WITH_BACKLOG, "SIGTERM", "1\n2\n", id="async job and handler"),
        pytest.param(JOB_ON_A_THREAD, "SIGTERM", "stopped\n", id="main thread has ended"),
        pytest.param(WRITING_LOOP, "SIGHUP", "", id="writing loop"),
        pytest.param(HUNG_CALLBACK, "SIGTERM", "", id="hung callback"),
    ],
)
def test_node_leaves_and_the_signal_kills_the_process(node, start, code, name, output):
    child = start(CALL + OPEN + code)
    child.send_signal(getattr(signal, name))
    status, out, err = ending(child)
    assert (status, out) == (-getattr(signal, name), output), err
    assert "Traceback" not in err
    assert_left(node)


@pytest.mark.parametrize("handler", ["signal.SIG_DFL", "signal.default_int_handler"])
def test_ctrl_c_leaves_with_and_without_keyboard_interrupt(node, start, handler):
    child = start(f"signal.signal(signal.SIGINT, {handler})\n" + CALL + OPEN + WRITING_LOOP)
    child.send_signal(signal.SIGINT)
    status, _, err = ending(child)
    assert (status, "KeyboardInterrupt" in err) == (-signal.SIGINT, "default_int" in handler)
    assert_left(node)


def test_ignored_signal_and_own_handler_do_not_change(node, start):
    setup = """
signal.signal(signal.SIGHUP, signal.SIG_IGN)
signal.signal(signal.SIGTERM, lambda *_: (node.set("k", 1), sys.exit(7)))
leave_on_signals()
"""
    child = start(setup + OPEN + READY + "while True: time.sleep(0.01)")
    child.send_signal(signal.SIGHUP)
    child.send_signal(signal.SIGTERM)
    assert ending(child) == (7, "", "")
    assert_left(node)


def test_forked_child_leaves_with_its_own_node_only(node, start):
    code = """
import multiprocessing
def serve():
    with Node(id="forked", cluster=sys.argv[1], bind="127.0.0.1:0", seeds=sys.argv[2]) as own:
        own.wait_synced()
        changes = own.changes()
        os.kill(os.getpid(), signal.SIGTERM)
        list(changes)
worker = multiprocessing.get_context("fork").Process(target=serve)
worker.start()
worker.join()
assert worker.exitcode == -signal.SIGTERM, worker.exitcode
node.set("k", 1)
print("ready")
input()
"""
    start(CALL + OPEN + code)
    assert_left(node)
    assert "child" in [member.id for member in node.members()]
