"""Nodes in children of multiprocessing and in sub-interpreters."""

from __future__ import annotations

import importlib.util
from pathlib import Path

import pytest
from cluster_gossip import MemberStatus
from conftest import Open, run, until

# Each child opens a node in its own way, and none closes it. A file, because spawn imports it.
CHILDREN = """
import multiprocessing, signal, sys, threading, time
kept = []
def join(name):
    from cluster_gossip import Node
    node = Node(cluster=sys.argv[2], id=name, bind="127.0.0.1:0", seeds=sys.argv[3])
    node.wait_synced(60)
    node.set_and_wait("key", 1, [sys.argv[4]], 60)
    return node
def keeps(name):
    kept.append(join(name))
def drops(name):
    join(name)
def raises(name):
    keeps(name)
    sys.exit("the child fails")
def thread(name):
    keeps(name)
    def late():
        threading.main_thread().join()
        kept[-1].set_and_wait("late", 1, [sys.argv[4]], 60)
    threading.Thread(target=late).start()
def terminated(name):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    keeps(name)
    signal.raise_signal(signal.SIGTERM)
    time.sleep(60)
if __name__ == "__main__":
    context = multiprocessing.get_context(sys.argv[1])
    # The first child imports the binding itself, and the others may inherit it.
    for target in (keeps, drops, raises, thread, terminated):
        child = context.Process(target=target, args=(target.__name__,))
        child.start()
        child.join()
        assert child.exitcode == (target is raises), target
        from cluster_gossip import Node
        # A finalizer of the parent keeps Python 3.13 and later from running those of a child.
        parents = Node(cluster="parent", bind="127.0.0.1:0")
    pool = context.Pool(1, keeps, ("pool",))
    pool.apply(int)
    pool.close()
    pool.join()
"""


@pytest.mark.parametrize(
    "method", ["fork", *(pytest.param(m, marks=pytest.mark.slow) for m in ("forkserver", "spawn"))]
)
def test_children_of_multiprocessing_leave(open_node: Open, tmp_path: Path, method: str) -> None:
    node, script = open_node(), tmp_path / "children.py"
    script.write_text(CHILDREN)
    start = """
        import subprocess
        done = subprocess.run([sys.executable, *sys.argv[1:]], stderr=subprocess.PIPE, text=True)
        print(done.returncode, done.stderr)
        """
    out = run(start, str(script), method, node.setting("cluster"), node.address, node.id)
    assert out == "0 the child fails\n\n"
    until("all are gone", lambda: len(node.members()) == 1)
    statuses = {one.id: one.status for one in node.members(departed=True) if one.id != node.id}
    names = ["keeps", "drops", "raises", "thread", "terminated", "pool"]
    assert statuses == dict.fromkeys(names, MemberStatus.LEFT)
    assert list(node.get("late", departed=True)) == ["thread"]


def test_node_of_the_parent_names_the_remedy() -> None:
    out = run(
        """
        import pickle
        node = Node(cluster="fork", bind="127.0.0.1:0")
        if os.fork() == 0:
            for call in (lambda: node.set("key", 1), lambda: node.get("k"), lambda: node.is_synced):
                try:
                    call()
                except errors.ForkedError as error:
                    print(pickle.loads(pickle.dumps(error)))
            os._exit(0)
        os.wait()
        """
    )
    assert out.count("Open a node in each worker, after the fork") == 3


IN_INTERPRETER = """
import threading
from cluster_gossip import Node
node, called = Node(cluster="interpreter", bind="127.0.0.1:0"), threading.Event()
node.on_change(lambda change: called.set())
node.set("key", 1)
print(called.wait(30))
"""


@pytest.mark.skipif(importlib.util.find_spec("_testcapi") is None, reason="needs _testcapi")
def test_callbacks_run_in_a_sub_interpreter_as_of_mod_wsgi() -> None:
    code = "import _testcapi; sys.exit(_testcapi.run_in_subinterp(sys.argv[1]))"
    assert run(code, IN_INTERPRETER) == "True\n"


def test_callbacks_run_in_an_isolated_sub_interpreter() -> None:
    code = """
        from concurrent import interpreters
        interpreter = interpreters.create()
        interpreter.exec(sys.argv[1])
        interpreter.close()
        """
    assert run(code, IN_INTERPRETER) == "True\n"
