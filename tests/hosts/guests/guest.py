"""The Python program of test_situations.py: guest.py SITUATION SETTINGS (../README.md)."""

import atexit
import logging
import os
import resource
import sys
import threading
import time

from cluster_gossip import Node, errors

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


def fork(node):
    for _ in range(20):
        child = os.fork()
        if child == 0:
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
    node.on_change(lambda _: None)
    node.close()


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


def main(situation, settings):
    nodes = []
    if situation == "exit-handlers":
        atexit.register(lambda: nodes[0].close())
    node = Node.from_text(settings)
    nodes.append(node)
    node.wait_for_members(2)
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
    if situation == "quick-exit":
        os._exit(3)
    if situation == "uncaught":
        raise RuntimeError("on purpose")
    while situation in ("sigterm", "sigint"):
        # Python runs handlers between calls. signal.pause() would miss a signal just before it.
        time.sleep(0.05)
    if situation == "no-descriptors":
        run_out(node, resource.RLIMIT_NOFILE, 3, lambda: refused(open_and_close))
        return 0
    others = {
        "close-everywhere": close_everywhere,
        "fork": fork,
        "no-threads": no_threads,
        "no-memory": no_memory,
    }
    others[situation](node)
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
