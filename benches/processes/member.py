"""A member for run.py: member.py ours|zenoh [ADDRESS...]"""

import json
import sys
import time


def arrived(value):
    print(f"{value} {time.time_ns()}\n", end="", flush=True)


def run_ours(addresses):
    from cluster_gossip import Kind, Node

    with Node(cluster="bench", bind="127.0.0.1:0", seeds=addresses[:1]) as node:
        node.on_change(lambda change: arrived(change.value), key="k", kinds=Kind.ENTRY_CHANGED)
        print(node.address, flush=True)
        for line in sys.stdin:
            node.set("k", line.strip())


def run_zenoh(addresses):
    import zenoh

    # No other program uses ports in the namespace of the benchmark.
    address = f"tcp/127.0.0.1:{7447 + len(addresses)}"
    config = {
        "listen": {"endpoints": [address]},
        "connect": {"endpoints": addresses},
        "scouting": {"multicast": {"enabled": False}},
    }
    with zenoh.open(zenoh.Config.from_json5(json.dumps(config))) as session:
        session.declare_subscriber("k", lambda sample: arrived(sample.payload.to_string()))
        publisher = session.declare_publisher("k")
        print(address, flush=True)
        for line in sys.stdin:
            publisher.put(line.strip())


if __name__ == "__main__":
    {"ours": run_ours, "zenoh": run_zenoh}[sys.argv[1]](sys.argv[2:])
