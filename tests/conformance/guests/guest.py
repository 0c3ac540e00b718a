"""The Python program of test_situations.py: guest.py SITUATION SETTINGS (../README.md)."""

import atexit
import collections
import contextlib
import contextvars
import logging
import os
import queue
import random
import resource
import signal
import stat
import sys
import threading
import time
import warnings

from cluster_gossip import Kind, Node, errors

ANOTHER = {"cluster": "another", "bind": "127.0.0.1:0"}
MIB = 1 << 20


def until_closed(call):
    """Repeats a call in a thread until the node is closed."""

    def run():
        while True:
            try:
                call()
            except (MemoryError, errors.NoResourcesError):
                # For a while, in some situations.
                pass
            except errors.GossipError:
                return

    threading.Thread(target=run, daemon=True).start()


def start_threads(node):
    """Starts threads that are in all kinds of calls."""

    def subscribe():
        with node.changes(initial=True) as changes:
            changes.take(0)
        node.describe()

    changes = node.changes(initial=True)
    until_closed(lambda: (node.set("n", 1), node.get("n")))
    until_closed(subscribe)
    until_closed(changes.take)
    until_closed(lambda: node.wait_for_members(1000))


def open_and_close():
    with Node(**ANOTHER) as other:
        other.set("n", 1)


def close_everywhere(node):
    node.on_change(lambda _: node.close(), initial=True)
    threads = [threading.Thread(target=node.close) for _ in range(4)]
    for thread in threads:
        thread.start()
    node.close()
    for thread in threads:
        thread.join()


def sockets():
    count = 0
    for descriptor in range(3, 256):
        with contextlib.suppress(OSError):
            count += stat.S_ISSOCK(os.fstat(descriptor).st_mode)
    return count


def fork(node):
    # Python warns of every fork in a process with threads, and an open node has some.
    warnings.filterwarnings("ignore", "This process .* is multi-threaded", DeprecationWarning)
    for _ in range(20):
        child = os.fork()
        if child == 0:
            assert sockets() == 0
            try:
                node.set("k", 1)
            except errors.ForkedError:
                sys.exit(0)
            sys.exit(71)
        assert os.waitpid(child, 0) == (child, 0)
    node.close()


def refused(call):
    """Whether a call fails for lack of resources."""
    try:
        call()
    except (errors.NoResourcesError, MemoryError):
        return True
    return False


def run_out(node, limit, soft, call):
    """Calls with a lower limit. Something is refused, the node goes on, and all works later."""
    full, hard = resource.getrlimit(limit)
    resource.setrlimit(limit, (soft, hard))
    assert call()
    node.set("m", 1)
    resource.setrlimit(limit, (full, hard))
    open_and_close()
    expect_callback(node)
    node.close()


def expect_callback(node):
    called = threading.Event()
    node.on_change(lambda _: called.set(), key="later")
    node.set("later", 1)
    called.wait()


def no_threads(node):
    # The limit does not hold for root.
    if os.geteuid() == 0:
        os.setuid(65534)
    run_out(node, resource.RLIMIT_NPROC, 1, lambda: refused(open_and_close))


def no_memory(node):
    # Changes that a callback cannot get are reported there.
    logging.getLogger("cluster_gossip").addHandler(logging.NullHandler())
    value = bytes(8 * MIB)
    with open("/proc/self/statm", encoding="ascii") as statm:
        size = int(statm.read().split()[0]) * resource.getpagesize()
    run_out(
        node,
        resource.RLIMIT_AS,
        size + 96 * MIB,
        lambda: any(refused(lambda n=n: node.set(f"large-{n}", value)) for n in range(20)),
    )


def raises(kind, call, *arguments):
    try:
        call(*arguments)
    except kind:
        return True
    return False


def open_beside(seed, member):
    """Opens a node, and waits until it has joined the seed."""
    opened = Node(**ANOTHER, id=member, seeds=[seed.address])
    opened.wait_synced()
    return opened


def interrupted(call, *arguments):
    """Calls with Ctrl-C at a random moment. Returns whether that came in time."""
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    try:
        signal.setitimer(signal.ITIMER_REAL, 10 ** random.uniform(-5, -2.5))
        call(*arguments)
        signal.setitimer(signal.ITIMER_REAL, 0)
        # Runs a handler that is due.
        signal.pthread_sigmask(signal.SIG_BLOCK, [])
    except KeyboardInterrupt:
        return True
    return False


def interrupted_read(node):
    changes, seen, written, hits = node.changes(key="k", member=node.id), [], 0, 0
    while hits < 300:
        node.set("k", written)
        written += 1
        hits += interrupted(changes.take_into, seen)
        changes.take_into(seen, 0)
    assert [change.value for change in seen] == list(range(written))


def interrupted_open(node):
    node.close()
    hits, opened = 0, []
    while hits < 50:
        hits += interrupted(lambda: opened.append(Node(**ANOTHER)))
        while opened:
            opened.pop().close()
    while sockets():
        os.sched_yield()


def interrupted_close(node):
    node.close()
    hits = 0
    while hits < 50:
        closing = Node(**ANOTHER)
        closing.on_change(lambda _: None)
        hits += interrupted(closing.close)
        again = threading.Thread(target=closing.close)
        again.start()
        again.join()
        assert sockets() == 0


def subscribe_at_close(_):
    def subscribe(closing):
        with contextlib.suppress(errors.ClosedError):
            while True:
                closing.changes(initial=True).close()

    for _ in range(20):
        closing = Node(**ANOTHER)
        for number in range(200):
            closing.set(str(number), number)
        subscriber = threading.Thread(target=subscribe, args=[closing])
        subscriber.start()
        closing.kill()
        subscriber.join()


def failing_callback(node):
    calls = threading.Semaphore(0)

    def fail(_):
        calls.release()
        raise MemoryError("on purpose")

    logging.getLogger("cluster_gossip").addFilter(fail)
    node.on_change(fail, key="fails", member=node.id)
    for number in range(3):
        node.set("fails", number)
        calls.acquire()
        calls.acquire()
    expect_callback(node)


def closed_descriptors(node):
    os.closerange(3, 256)
    node.close()
    with Node(**ANOTHER) as seed:
        open_beside(seed, "new").close()


def hopeless_waits(_):
    seed = Node(**ANOTHER)
    leaves = open_beside(seed, "leaves")
    leaves.leave(0)
    assert raises(errors.LeftError, leaves.wait_for_members, 1000)
    banned = open_beside(seed, "banned")
    seed.ban("banned")
    assert raises(errors.BannedError, banned.wait_for_members, 1000)
    first = open_beside(seed, "twin")
    changes = first.changes()
    with open_beside(seed, "twin"):
        assert raises(errors.FailedError, first.wait_for_members, 1000)
        assert raises(errors.FailedError, list, changes)


def odd_timeouts(node):
    quiet = node.changes(key="quiet")
    for timeout in (0, -1, -1e300):
        assert raises(TimeoutError, node.wait_for_members, 1000, timeout)
        assert quiet.take(timeout) == []
    for timeout in (float("nan"), float("inf")):
        assert raises(ValueError, node.wait_for_members, 1000, timeout)
        assert raises(ValueError, quiet.take, timeout)
    node.wait_for_members(1, sys.float_info.max)


def slow_reader(_):
    seed = Node(**ANOTHER)
    slow, quick = seed.changes(kinds=Kind.MEMBERS), seed.changes(kinds=Kind.MEMBER_LEFT)
    for member in "abc":
        open_beside(seed, member).close()
        next(quick)
    seed.kill()
    counts = collections.Counter(change.kind for change in slow)
    assert counts[Kind.MEMBER_JOINED] == counts[Kind.MEMBER_LEFT] == 3


def context(node):
    user, seen = contextvars.ContextVar("user"), queue.Queue()
    user.set("subscriber")
    node.on_change(lambda _: seen.put(user.set("callback").old_value), key="k")
    for number in range(3):
        node.set("k", number)
        assert seen.get() == "subscriber"


def exit_joins_reader(node):
    reader = threading.Thread(target=list, args=[node.changes()], daemon=True)
    reader.start()
    atexit.register(reader.join)
    atexit.register(node.close)
    sys.exit(3)


def main(situation, settings):
    nodes = []
    if situation == "exit-handlers":
        atexit.register(lambda: nodes[0].close())
    node = Node.from_text(settings)
    nodes.append(node)
    node.wait_for_members(2)
    if situation == "scope-ends":
        return 3
    if situation == "exit-on-signal":
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(3))
    if situation != "no-threads":
        node.on_change(lambda _: None, initial=True)
    start_threads(node)
    print("ready", flush=True)
    if situation == "return":
        return 3
    if situation == "exit":
        sys.exit(3)
    if situation == "exit-handlers":
        atexit.register(node.close)
        sys.exit(3)
    if situation == "open-at-exit":
        atexit.register(open_and_close)
        sys.exit(3)
    if situation == "immediate-exit":
        os._exit(3)
    if situation == "uncaught":
        raise RuntimeError("on purpose")
    while situation == "exit-on-signal":
        node.set("m", 1)
    while situation in ("sigterm", "sigint"):
        # Python runs handlers between calls. signal.pause() would miss a signal just before it.
        time.sleep(0.05)
    if situation == "no-descriptors":
        run_out(node, resource.RLIMIT_NOFILE, 3, lambda: refused(open_and_close))
        return 0
    globals()[situation.replace("-", "_")](node)
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
