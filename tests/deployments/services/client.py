"""The client of test_services.py: a member that calls the service, and answers the test."""

import collections
import json
import sys
import threading
import time
import urllib.request

import cluster_gossip
from cluster_gossip import GossipError, Kind

outcomes = collections.Counter()


def call_forever(web):
    # Building an opener loads the CA certificates. On a busy machine, that takes longer than the
    # 250 ms that a client has between picking an endpoint and connecting to it.
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    while True:
        endpoint = "no endpoint"
        try:
            endpoint = web.pick()
            with opener.open(endpoint, timeout=10) as response:
                outcomes[response.read().decode()] += 1
        except (GossipError, OSError) as error:
            outcomes[f"{endpoint}: {error!r}"] += 1
        time.sleep(0.02)


def answer(node, command):
    if command == "load":
        for _ in range(3):
            threading.Thread(target=call_forever, args=[node.service("web")], daemon=True).start()
    elif command == "share":
        node.wait_held(node.share("checkout", False), "all")
    return {
        "outcomes": dict(outcomes),
        "endpoints": node.service("web").endpoints(),
        "healthy": len(node.get("service:web")),
        "flag": node.shared_value("checkout", True),
        "record": node.shared_value("schedule:report"),
    }


with cluster_gossip.join("shop") as node:
    node.on_change(lambda it: outcomes.update([f"{it.member} died"]), kinds=Kind.MEMBER_DEAD)
    for line in sys.stdin:
        print(json.dumps(answer(node, line.strip())), flush=True)
