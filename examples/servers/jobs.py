"""Processes with a node each: jobs.py [fork|spawn|forkserver]"""

import multiprocessing
import signal
import sys

import cluster
from cluster_gossip import leave_on_signals


def stop(*_: object) -> None:
    cluster.leave()
    sys.exit()


def start() -> None:
    # terminate() sends SIGTERM, and so does the end of a pool's `with` block.
    signal.signal(signal.SIGTERM, stop)
    leave_on_signals()  # for SIGHUP
    cluster.join()


def square(number: int) -> int:
    cluster.node.set_and_wait("square", number * number, timeout=60)
    return number * number


def alone(number: int) -> None:
    start()
    square(number)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        multiprocessing.set_start_method(sys.argv[1])
    with multiprocessing.Pool(2, initializer=start) as pool:
        print(pool.map(square, range(5)))
    process = multiprocessing.Process(target=alone, args=(5,))
    process.start()
    process.join()
