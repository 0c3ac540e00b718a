"""The binding's threads leave signals to the application."""

import sys

import pytest
from conftest import run

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="reads signal masks from /proc")


def test_sigwait_receives_a_signal_that_was_blocked_after_the_threads_started() -> None:
    run(
        """
        import asyncio, pathlib, queue
        def blocks_sigterm(thread):
            status = pathlib.Path(f"/proc/self/task/{thread.native_id}/status").read_text()
            return int(status.split("SigBlk:")[1].split()[0], 16) >> (signal.SIGTERM - 1) & 1
        async def main():
            async with Node(bind="127.0.0.1:0") as node, node.leading("job"):
                changes = queue.Queue()
                node.on_change(changes.put)
                signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
                assert threading.active_count() == 3
                while not all(map(blocks_sigterm, threading.enumerate())):
                    time.sleep(0.01)
                os.kill(os.getpid(), signal.SIGTERM)
                node.set("key", 1)
                changes.get()
                assert signal.sigwait([signal.SIGTERM]) == signal.SIGTERM
        asyncio.run(main())
        """
    )


def test_process_started_by_a_callback_can_be_terminated() -> None:
    run(
        """
        import queue, subprocess
        with Node(bind="127.0.0.1:0") as node:
            children = queue.Queue()
            node.on_change(lambda _: children.put(subprocess.Popen(["sleep", "20"])))
            node.set("key", 1)
            child = children.get()
            child.terminate()
            assert child.wait() == -signal.SIGTERM
        """
    )
