"""join, and the defaults that a service relies on."""

import asyncio
import enum
import signal
import sys

import cluster_gossip
import pytest
from cluster_gossip import MemberStatus, Node, _join, errors
from conftest import cluster_name, ending, program, run, until

posix = pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX signals")


@pytest.fixture
def join(node, monkeypatch):
    """Joins the cluster of `node`, without changing the signal handlers of the test run."""
    monkeypatch.setattr(_join._termination, "withdraw_on_signals", lambda _: None)
    monkeypatch.setenv("CLUSTER_GOSSIP_SEEDS", node.address)
    name = node.setting("cluster")
    return lambda name=name, **more: cluster_gossip.join(name, bind="127.0.0.1:0", **more)


def test_join_reads_the_environment_and_returns_a_synced_node(node, join):
    node.share("checkout", False)
    with join() as joined:
        assert type(joined) is Node
        assert joined.shared_value("checkout", True) is False
    assert "join" not in cluster_gossip.__all__


def test_join_in_an_event_loop_is_synced_however_it_is_used(node, join):
    node.share("checkout", False)

    async def main():
        async with join() as entered:
            assert entered.shared_value("checkout", True) is False
        for joined in (await join(), join()):
            assert joined.shared_value("checkout", True) is False
            assert type(joined) is Node
            await joined.aclose()

    asyncio.run(main())


def test_join_that_fails_says_why_and_blocks_no_event_loop(join, monkeypatch):
    monkeypatch.setattr(_join, "_TIMEOUT", 0.3)
    with pytest.raises(errors.TimeoutError, match=r"not synced.*seed"):
        join(cluster_name())
    with join(cluster_name(), wait=False) as unsynced:
        assert not unsynced.is_synced

    async def main():
        other_task = asyncio.create_task(asyncio.sleep(0))
        with pytest.raises(errors.TimeoutError):
            async with join(cluster_name()):
                pass
        assert other_task.done()

    asyncio.run(main())


def test_text_converts_to_the_type_of_the_default(node):
    class Mode(enum.IntEnum):
        SLOW = 1
        FAST = 2

    node.share("on", "false")
    node.share("number", "2")
    reads = [("on", True), ("number", Mode.SLOW), ("number", 1.0)]
    assert [node.shared_value(*read) for read in reads] == [False, Mode.FAST, 2.0]
    assert node.shared_value("number", True) is True


def test_defaults_setting_accepts_only_2(open_node, join):
    open_node(defaults=2)
    join(defaults=2).close()
    with pytest.raises(errors.BadSettingError, match="defaults"):
        open_node(defaults=1)


def test_job_is_retried_unless_that_is_turned_off(node, caplog):
    node.log_to()
    job = node.leader_job("retried", quorum=0)

    def fail_once(_):
        if not caplog.records:
            raise OSError("no database")
        job.stop()

    job.run(fail_once)
    assert any(record.exc_info for record in caplog.records)
    with pytest.raises(ZeroDivisionError):
        node.run_as_leader("once", lambda _: 1 / 0, quorum=0, retry=False)


def test_leave_that_times_out_announces_the_departure_before_a_hard_exit(node):
    code = """
    node = Node(id="child", cluster=sys.argv[1], bind="127.0.0.1:0", seeds=sys.argv[2],
                leave_timeout=60, log_level="off")
    node.wait_synced()
    entered = threading.Event()
    node.on_message("work", lambda _: (entered.set(), time.sleep(60)))
    node.send("work", 1)
    entered.wait()
    print(node.leave(timeout=0.1))
    os._exit(0)
    """
    assert run(code, node.setting("cluster"), node.address) == "False\n"
    assert ended_as(node) == MemberStatus.LEFT


def ended_as(node):
    def status():
        child = next(it for it in node.members(departed=True) if it.id == "child")
        return child.status in (MemberStatus.LEFT, MemberStatus.DEAD) and child.status

    return until("the child has ended", status)


JOIN = """
import asyncio, cluster_gossip
def join():
    return cluster_gossip.join(sys.argv[1], id="child", bind="127.0.0.1:0", seeds=sys.argv[2])
"""
BLOCKING_SERVER = """
def on_term(*_):
    print("handler", node.service("web").endpoints())
    sys.exit()
signal.signal(signal.SIGTERM, on_term)
with join() as node:
    node.register_service("web", "a")
    print("ready")
    time.sleep(60)
"""
ASYNC_SERVER = """
async def main():
    stop = asyncio.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    async with join() as node:
        node.register_service("web", "a")
        print("ready")
        await stop.wait()
        print("handler", node.service("web").endpoints())
asyncio.run(main())
"""
# Like uvicorn, it imports the application first, and installs its handler before it listens.
LATE_SERVER = """
import socket
listener = socket.socket()
listener.bind(("127.0.0.1", 0))
node = join()
node.register_service("web", f":{listener.getsockname()[1]}")
async def main():
    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    listener.listen()
    print("ready")
    await stop.wait()
    print("handler", node.service("web").endpoints())
asyncio.run(main())
"""
SERVERS = {"blocking": BLOCKING_SERVER, "asyncio": ASYNC_SERVER, "late": LATE_SERVER}


@posix
@pytest.mark.parametrize("server", SERVERS.values(), ids=SERVERS)
def test_server_gets_sigterm_after_its_endpoint_is_withdrawn(node, server):
    child = program(JOIN + server, node.setting("cluster"), node.address)
    assert child.stdout.readline() == "ready\n"
    until("the endpoint is published", node.service("web").endpoints)
    child.terminate()
    assert ending(child) == (0, "handler []\n", "")
    assert ended_as(node) == MemberStatus.LEFT


@posix
@pytest.mark.parametrize("wait", ["wait()", "asyncio.run(wait_async())"])
def test_signals_during_the_withdrawal_wait_too_and_keep_their_order(node, wait):
    code = f"""
seen = []
def handler(number, frame):
    seen.append((signal.Signals(number).name, member.get_own("service:web")))
signal.signal(signal.SIGINT, handler)
signal.signal(signal.SIGTERM, handler)
member = join()
member.register_service("web", "http://web", probe=False)
while not member.get_own("service:web"):
    time.sleep(0.01)
def stop():
    signal.raise_signal(signal.SIGINT)
    signal.raise_signal(signal.SIGTERM)
def wait():
    stop()
    while len(seen) < 2:
        time.sleep(0.01)
async def wait_async():
    stop()
    while len(seen) < 2:
        await asyncio.sleep(0.01)
{wait}
print(seen)
"""
    child = program(JOIN + code, node.setting("cluster"), node.address)
    assert ending(child) == (0, "[('SIGINT', None), ('SIGTERM', None)]\n", "")


@posix
@pytest.mark.slow
def test_sigterm_without_a_handler_waits_for_the_running_slot(node):
    code = """
def report(run):
    print("ready")
    print("cancelled" if run.wait_end(2) else "finished")
join().schedule("report", "1s", report)
time.sleep(60)
"""
    child = program(JOIN + code, node.setting("cluster"), node.address)
    assert child.stdout.readline() == "ready\n"
    child.terminate()
    assert ending(child) == (-signal.SIGTERM, "finished\n", "")
    assert ended_as(node) == MemberStatus.LEFT
    assert node.shared_value("schedule:report")["succeeded_ms"]


@posix
def test_handler_runs_before_a_leader_job_returns(node):
    code = """
signal.signal(signal.SIGTERM, lambda *_: print("handler"))
def work(lead):
    signal.raise_signal(signal.SIGTERM)
    lead.wait_end()
with join() as member:
    # The library holds the signal for longer if it has an endpoint to withdraw.
    member.register_service("web", "a")
    while not member.get_own("service:web"):
        time.sleep(0.01)
    member.run_as_leader("job", work, quorum=0)
    print("returned")
"""
    child = program(JOIN + code, node.setting("cluster"), node.address)
    assert ending(child) == (0, "handler\nreturned\n", "")
    assert ended_as(node) == MemberStatus.LEFT


@posix
def test_job_takes_no_term_while_the_signal_is_held(node):
    code = """
signal.signal(signal.SIGTERM, lambda *_: None)
with join() as member:
    job = member.leader_job("job", quorum=0)
    member.register_service("web", "a")
    job.run(lambda _: print("work"))
"""
    with node.leading("job", quorum=0):
        child = program(JOIN + code, node.setting("cluster"), node.address)
        until("the endpoint is published", node.service("web").endpoints)
        child.terminate()
        until("the endpoint is withdrawn", lambda: not node.get("child", "service:web"))
    assert ending(child) == (0, "", "")


@posix
def test_job_added_while_the_signal_is_held_takes_no_term(node):
    code = """
seen = []
signal.signal(signal.SIGTERM, lambda *_: seen.append(1))
def work(_):
    # A slow program may add the job after the signal was delivered, and that job may run.
    if not seen:
        print("work")
    job.stop()
with join() as member:
    member.register_service("web", "a")
    while not member.get_own("service:web"):
        time.sleep(0.001)
    signal.raise_signal(signal.SIGTERM)
    while member.get_own("service:web"):
        time.sleep(0.001)
    job = member.leader_job("job", quorum=0)
    job.run(work)
"""
    child = program(JOIN + code, node.setting("cluster"), node.address)
    assert ending(child) == (0, "", "")


@posix
def test_sigterm_still_restarts_system_calls(node):
    code = """
import ctypes
seen = []
signal.signal(signal.SIGTERM, lambda *_: seen.append(1))
signal.siginterrupt(signal.SIGTERM, False)
member = join()
member.register_service("web", "a")
output, input = os.pipe()
def interrupt():
    time.sleep(0.1)
    signal.pthread_kill(threading.main_thread().ident, signal.SIGTERM)
    time.sleep(0.5)
    os.write(input, b"row")
threading.Thread(target=interrupt).start()
print(ctypes.CDLL(None).read(output, ctypes.create_string_buffer(9), 9))
while not seen:
    time.sleep(0.01)
"""
    child = program(JOIN + code, node.setting("cluster"), node.address)
    assert ending(child) == (0, "3\n", "")


@posix
def test_sigterm_that_another_thread_takes_ends_a_sleeping_main_thread(node):
    code = """
def take_signal():
    time.sleep(0.1)
    signal.raise_signal(signal.SIGTERM)
member = join()
threading.Thread(target=take_signal).start()
threading.Event().wait()
"""
    child = program(JOIN + code, node.setting("cluster"), node.address)
    assert ending(child) == (-signal.SIGTERM, "", "")
    assert ended_as(node) == MemberStatus.LEFT


@posix
def test_second_signal_does_not_wait_for_a_job(node):
    code = """
os.environ["CLUSTER_GOSSIP_LEAVE_TIMEOUT"] = "5m"
def work(lead):
    while True:
        signal.raise_signal(signal.SIGTERM)
        time.sleep(0.1)
join().run_as_leader("job", work, quorum=0)
"""
    child = program(JOIN + code, node.setting("cluster"), node.address)
    assert ending(child)[0] == -signal.SIGTERM
    assert ended_as(node) == MemberStatus.LEFT
