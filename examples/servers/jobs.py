"""Processes with a node each: jobs.py [fork|spawn|forkserver]"""

import multiprocessing
import sys

import cluster


def square(number: int) -> int:
    cluster.node.set_and_wait("square", number * number, timeout=60)
    return number * number


def alone(number: int) -> None:
    cluster.join()
    square(number)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        multiprocessing.set_start_method(sys.argv[1])
    with multiprocessing.Pool(2, initializer=cluster.join) as pool:
        print(pool.map(square, range(5)))
    process = multiprocessing.Process(target=alone, args=(5,))
    process.start()
    process.join()
