"""Programs that exit, raise, cancel or fork at a bad moment. Most run in a process of their own."""

from __future__ import annotations

import asyncio
import contextvars
import logging
import sys
import textwrap
import threading
from typing import Any, List

import pytest

import cluster_gossip as cg
from cluster_gossip import Change, Node, _packed
from conftest import PATIENCE, Open, run, until

# Raises Interrupted in the main thread at random moments, as Ctrl-C would raise KeyboardInterrupt.
INTERRUPT = """
import random
class Interrupted(Exception):
    pass
interrupted = 0
def handler(*_):
    global interrupted
    interrupted += 1
    raise Interrupted
signal.signal(signal.SIGALRM, handler)
def interrupt_within(seconds):
    signal.setitimer(signal.ITIMER_REAL, random.uniform(1e-6, seconds))
def until(probe):
    deadline = time.monotonic() + 30
    while not probe() and time.monotonic() < deadline:
        time.sleep(0.01)
    assert probe()
def is_closed(node):
    try:
        node.members()
    except errors.ClosedError:
        return True
"""

CLOSES_AT_EXIT = {
    "an exit handler from before the first node": """
        import atexit
        atexit.register(lambda: node.close())
        node = Node(cluster="late", bind="127.0.0.1:0")
        """,
    "an exit handler that opens a node": """
        import atexit
        def late():
            with Node(cluster="late", bind="127.0.0.1:0") as own, own.changes() as changes:
                own.set("key", 1)
                assert next(changes).value == 1
        atexit.register(late)
        node = Node(cluster="late", bind="127.0.0.1:0")
        """,
    "the destructor of a global": """
        class Service:
            def __init__(self):
                self.node = Node(cluster="late", bind="127.0.0.1:0")
                self.changes = self.node.changes()
                self.node.on_change(print)
            def __del__(self):
                self.changes.close()
                self.node.close()
        service = Service()
        """,
    "the destructor of an object in a cycle": """
        class Service:
            def __init__(self):
                self.node = Node(cluster="late", bind="127.0.0.1:0")
                self.itself = self
            def __del__(self):
                self.node.close()
        Service()
        """,
    "a suspended generator": """
        def numbers():
            with Node(cluster="late", bind="127.0.0.1:0") as node:
                yield 1
                yield 2
        generator = numbers()
        next(generator)
        """,
}


# Alone, and beside another node that is open at exit.
@pytest.mark.parametrize("other", ["", 'other = Node(cluster="late", bind="127.0.0.1:0")'])
@pytest.mark.parametrize("how", CLOSES_AT_EXIT)
def test_close_after_the_exit_has_begun_returns(how: str, other: str) -> None:
    assert run(textwrap.dedent(CLOSES_AT_EXIT[how]) + other) == ""


@pytest.mark.parametrize(
    "read",
    ["for change in feed: seen.append(change)", "while not feed.ended: seen.extend(feed.take())"],
)
def test_exceptions_of_signal_handlers_lose_no_change(read: str) -> None:
    run(
        f"""
        class Interrupted(Exception):
            pass
        interrupted = 0
        def handler(signal, frame):
            global interrupted
            while frame:
                if frame.f_code is read.__code__:
                    interrupted += 1
                    raise Interrupted
                frame = frame.f_back
        signal.signal(signal.SIGALRM, handler)
        node = Node(cluster="interrupt", bind="127.0.0.1:0")
        feed = node.changes(prefix="key:")
        def write():
            for number in range(4000):
                node.set(f"key:{{number}}", number)
                if number % 8 == 0:
                    time.sleep(0.001)
            node.close()
        seen = []
        def read():
            {read}
        threading.Thread(target=write).start()
        signal.setitimer(signal.ITIMER_REAL, 0.001, 0.0007)
        while not feed.ended:
            try:
                read()
            except Interrupted:
                pass
        signal.setitimer(signal.ITIMER_REAL, 0)
        assert interrupted > 100, interrupted
        assert [change.value for change in seen] == list(range(4000)), "lost or repeated"
        """
    )


def test_exception_at_any_instruction_loses_no_change() -> None:
    run(
        """
        node = Node(cluster="instructions", bind="127.0.0.1:0")
        feed = node.changes(prefix="key:")
        def trace(frame, event, argument):
            global left
            frame.f_trace_opcodes = True
            left -= event == "opcode"
            if left == 0:
                raise KeyboardInterrupt
            return trace
        # Python 3.12 traces instructions only if a frame has requested that before.
        sys._getframe().f_trace_opcodes = True
        at = left = 0
        while left == 0:
            left = at = at + 1
            seen = []
            node.set("key:1", at)
            node.set("key:2", -at)
            try:
                sys.settrace(trace)
                feed.take_into(seen, 0)
            except KeyboardInterrupt:
                pass
            sys.settrace(None)
            feed.take_into(seen, 0)
            assert [change.value for change in seen] == [at, -at], at
        assert at > 200, at
        """
    )


def test_exception_while_a_node_opens_leaves_no_node() -> None:
    run(
        INTERRUPT
        + """
witness = Node(cluster="opening", bind="127.0.0.1:0")
descriptors = len(os.listdir("/proc/self/fd"))
while interrupted < 300:
    node = None
    try:
        interrupt_within(0.002)
        node = Node(cluster="opening", bind="127.0.0.1:0", seeds=[witness.address])
        signal.setitimer(signal.ITIMER_REAL, 0)
    except Interrupted:
        pass
    if node is not None:
        node.close()
until(lambda: len(os.listdir("/proc/self/fd")) == descriptors)
until(lambda: len(witness.members()) == 1)
"""
    )


def test_exception_while_a_node_closes_closes_it() -> None:
    run(
        INTERRUPT
        + """
seed = Node(cluster="closing", bind="127.0.0.1:0")
while interrupted < 30:
    node = Node(cluster="closing", bind="127.0.0.1:0", seeds=[seed.address])
    node.wait_for_members(2, 30)
    node.on_change(lambda change: None)
    try:
        interrupt_within(0.002)
        node.close()
        signal.setitimer(signal.ITIMER_REAL, 0)
    except Interrupted:
        if not node.closed:
            # It came before the first line of close().
            continue
        other = threading.Thread(target=node.close)
        other.start()
        other.join(30)
        assert not other.is_alive()
    assert is_closed(node)
"""
    )


def test_close_runs_no_callback_of_a_weak_reference() -> None:
    # Python ignores an exception there, so a Ctrl-C would be lost.
    run(
        """
        import gc
        gc.disable()
        node = Node(cluster="weak", bind="127.0.0.1:0")
        called = []
        sys.setprofile(lambda frame, event, argument: called.append(frame.f_code.co_name))
        node.close()
        sys.setprofile(None)
        assert "leave" in called and "_remove" not in called, called
        """
    )


def test_signal_handler_may_subscribe_during_the_first_subscription() -> None:
    # Calls the handler at each line of the binding that the first subscription runs.
    run(
        """
        from cluster_gossip import _dispatch
        node = Node(cluster="reentrant", bind="127.0.0.1:0")
        def first_subscription(at):
            left = at
            def trace(frame, event, argument):
                nonlocal left
                if "cluster_gossip" not in frame.f_code.co_filename:
                    return None
                if event == "line":
                    left -= 1
                    if left == 0:
                        sys.settrace(None)
                        node.on_change(lambda change: inner.set(), key="key")
                return trace
            inner, outer = threading.Event(), threading.Event()
            _dispatch._started.clear()
            sys.settrace(trace)
            node.on_change(lambda change: outer.set(), key="key")
            sys.settrace(None)
            node.set("key", at)
            assert outer.wait(30)
            return left <= 0 and inner.wait(30)
        at = 1
        while first_subscription(at):
            at += 1
        assert at > 30, at
        """
    )


def test_first_errors_of_many_threads_have_their_classes() -> None:
    for _ in range(5):
        run(
            """
            sys.setswitchinterval(1e-6)
            node = Node(cluster="errors", bind="127.0.0.1:0")
            start, wrong = threading.Barrier(32), []
            def delete():
                start.wait()
                try:
                    node.delete("missing")
                except KeyError as error:
                    kinds.add(type(error))
                except BaseException as error:
                    wrong.append(error)
            kinds = set()
            threads = [threading.Thread(target=delete) for _ in range(32)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            assert wrong == [], wrong
            assert len(kinds) == 1, kinds
            """
        )


def test_lack_of_memory_loses_no_change() -> None:
    run(
        """
        import ctypes, resource
        # Gives each large block a mapping of its own (M_MMAP_THRESHOLD), which the limit below
        # refuses. glibc would else raise its threshold, and serve blocks from memory it holds.
        assert ctypes.CDLL(None).mallopt(-3, 1 << 20) == 1
        # One arena for all threads (M_ARENA_MAX). A thread that gets its own maps 128 MiB for a
        # moment, and the size below would count it.
        assert ctypes.CDLL(None).mallopt(-8, 1) == 1
        node = Node(cluster="memory", bind="127.0.0.1:0")
        feed, values = node.changes(prefix="large:"), []
        for number in range(4):
            node.set(f"large:{number}", bytes(15 << 20))
        with open("/proc/self/statm") as file:
            size = int(file.read().split()[0]) * resource.getpagesize()
        full = resource.getrlimit(resource.RLIMIT_AS)
        resource.setrlimit(resource.RLIMIT_AS, (size + (4 << 20), full[1]))
        for call in (lambda: feed.take(0), lambda: node.entries("large:")):
            try:
                call()
                raise AssertionError("there was memory")
            except MemoryError:
                pass
        resource.setrlimit(resource.RLIMIT_AS, full)
        node.on_change(lambda change: values.append(len(change.value)), key="large:4")
        node.set("large:4", b"small")
        while not values:
            time.sleep(0.01)
        changes = []
        while len(changes) < 5:
            changes += feed.take(30)
        assert [change.key for change in changes] == [f"large:{number}" for number in range(5)]
        """
    )


# ---- callbacks


class Broken(logging.Handler):
    """A log handler that fails, as one without memory or network does."""

    def emit(self, record: logging.LogRecord) -> None:
        raise OSError("the log cannot be written")


def test_callbacks_go_on_after_the_logger_has_failed(
    node: Node, capfd: pytest.CaptureFixture[str]
) -> None:
    logger, broken, seen = logging.getLogger("cluster_gossip"), Broken(), threading.Event()

    def fail(change: Change) -> None:
        raise ValueError("from the callback")

    logger.addHandler(broken)
    try:
        node.on_change(fail, key="fails")
        node.on_change(lambda change: seen.set(), key="later")
        node.set("fails", 1)
        node.set("later", 1)
        assert seen.wait(PATIENCE)
    finally:
        logger.removeHandler(broken)
    shown = capfd.readouterr().err
    assert "from the callback" in shown and "the log cannot be written" in shown


@pytest.mark.parametrize("times", [1, 2])
def test_callbacks_go_on_after_a_batch_could_not_be_read(
    node: Node, monkeypatch: pytest.MonkeyPatch, times: int
) -> None:
    decode, failures, seen = _packed.changes, [MemoryError()] * times, threading.Event()

    def changes(packed: bytes) -> List[Change]:
        if failures:
            raise failures.pop()
        return decode(packed)

    monkeypatch.setattr(_packed, "changes", changes)
    node.on_change(lambda change: seen.set(), key="key")
    node.set("key", 1)
    if times == 1:
        # The batch is read again.
        assert seen.wait(PATIENCE)
    until("the failures have happened", lambda: not failures)
    seen.clear()
    node.set("key", 2)
    assert seen.wait(PATIENCE)


def test_each_callback_has_a_context_of_its_own(node: Node) -> None:
    user = contextvars.ContextVar("user", default="nobody")
    seen: List[str] = []

    def callback(change: Change) -> None:
        seen.append(user.get())
        user.set("from a callback")

    user.set("subscriber")
    subscription = node.on_change(callback, key="key")
    user.set("later")
    for number in range(3):
        node.set("key", number)
        until("the callback has run", lambda: len(seen) > number)  # noqa: B023
    subscription.unsubscribe()
    assert seen == ["subscriber"] * 3


async def coroutine(change: Change) -> None:
    raise AssertionError("nothing awaits this")


class Awaited:
    async def __call__(self, change: Change) -> None:
        raise AssertionError("nothing awaits this")


@pytest.mark.parametrize("callback", [None, "text", 5, coroutine, Awaited()])
def test_callbacks_that_cannot_run_are_refused(node: Node, callback: Any) -> None:
    with pytest.raises(TypeError, match="callback"):
        node.on_change(callback)


def test_coroutine_that_a_callback_returns_is_reported(
    node: Node, caplog: pytest.LogCaptureFixture
) -> None:
    node.on_change(lambda change: coroutine(change), key="key")
    node.set("key", 1)
    until("it is reported", lambda: "never awaited" in caplog.text)


# ---- asyncio


@pytest.mark.parametrize("busy", [False, True])
def test_cancelled_task_closes_the_node_that_it_leaves(open_node: Open, busy: bool) -> None:
    seed = open_node()

    async def leave_block(entered: asyncio.Future[Node]) -> None:
        async with open_node(seed) as node:
            node.wait_for_members(2, PATIENCE)
            entered.set_result(node)

    async def main() -> List[Node]:
        loop, release = asyncio.get_running_loop(), threading.Event()
        waiting = [loop.run_in_executor(None, release.wait) for _ in range(64 if busy else 0)]
        nodes = []
        for number in range(20):
            entered = loop.create_future()
            task = asyncio.ensure_future(leave_block(entered))
            nodes.append(await entered)
            for _ in range(number % 4):
                await asyncio.sleep(0)
            task.cancel()
            await asyncio.wait([task])
        for node in nodes:
            until("it is closed", lambda: is_closed(node))  # noqa: B023
        release.set()
        await asyncio.gather(*waiting)
        return nodes

    asyncio.run(main())


def is_closed(node: Node) -> bool:
    try:
        node.members()
        return False
    except cg.ClosedError:
        return True


def test_block_can_be_left_while_all_threads_of_the_executor_read_changes() -> None:
    run(
        """
        import asyncio
        async def main():
            loop = asyncio.get_running_loop()
            async with Node(cluster="executor", bind="127.0.0.1:0") as node:
                readers = [loop.run_in_executor(None, list, node.changes()) for _ in range(64)]
                await asyncio.sleep(0)
            await asyncio.gather(*readers)
        asyncio.run(main())
        """
    )


def test_feed_can_be_closed_after_its_loop(node: Node) -> None:
    for _ in range(20):
        feed = node.changes_async()
        loop = asyncio.new_event_loop()
        task = loop.create_task(feed.wait())
        loop.run_until_complete(asyncio.sleep(0))
        loop.close()
        feed.close()
        with pytest.raises(cg.ClosedError):
            feed._queue.fd()
        # asyncio would report that it never ended.
        task._log_destroy_pending = False  # type: ignore[attr-defined]


def test_forked_child_does_not_stop_the_feed_of_its_parent() -> None:
    # The child must not await: an asyncio loop hangs in a forked child, also without a node.
    out = run(
        """
        import asyncio
        async def read(changes):
            async for change in changes:
                return change.value
        async def main():
            async with Node(cluster="fork", bind="127.0.0.1:0") as node:
                task = asyncio.ensure_future(read(node.changes_async()))
                await asyncio.sleep(0.01)
                pid = os.fork()
                if pid == 0:
                    task.get_coro().close()
                    os._exit(0)
                os.waitpid(pid, 0)
                node.set("key", "after")
                print(await asyncio.wait_for(task, 30))
        asyncio.run(main())
        """
    )
    assert out == "after\n"


# ---- fork


def test_child_forked_during_a_callback_can_unsubscribe() -> None:
    run(
        """
        node = Node(cluster="fork", bind="127.0.0.1:0")
        runs, release = threading.Event(), threading.Event()
        def callback(change):
            runs.set()
            release.wait()
        subscription = node.on_change(callback)
        node.set("key", 1)
        assert runs.wait(30)
        pid = os.fork()
        if pid == 0:
            subscription.unsubscribe()
            node.close()
            os._exit(0)
        assert os.waitpid(pid, 0)[1] == 0
        release.set()
        node.close()
        """
    )


def test_child_forked_in_a_callback_runs_no_more_callbacks() -> None:
    out = run(
        """
        node = Node(cluster="fork", bind="127.0.0.1:0")
        parent, pids = os.getpid(), []
        def callback(change):
            if change.value == 0:
                # The change of the second subscription waits behind this one.
                pids.append(os.fork())
            elif os.getpid() != parent:
                print("called in the child")
        def other(change):
            if os.getpid() != parent:
                print("called in the child")
        node.on_change(callback)
        node.on_change(other)
        node.set("key", 0)
        while not pids:
            time.sleep(0.01)
        assert os.waitpid(pids[0], 0)[1] == 0
        node.close()
        """
    )
    assert out == ""


def test_child_forked_right_after_opening_does_not_keep_the_port() -> None:
    run(
        """
        node = Node(cluster="fork", bind="127.0.0.1:0")
        address = node.address
        node.close()
        for _ in range(100):
            node = Node(cluster="fork", bind=address)
            read, write = os.pipe()
            pid = os.fork()
            if pid == 0:
                os.close(write)
                os.read(read, 1)
                os._exit(0)
            node.close()
            Node(cluster="fork", bind=address).close()
            os.close(write)
            os.close(read)
            os.waitpid(pid, 0)
        """
    )
