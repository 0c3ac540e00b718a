"""The incidents. Each function returns once its fault is repaired, or has become permanent."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from deployment import MESSAGE_BYTES, Deployment


@dataclass(frozen=True)
class Incident:
    title: str
    cause: Callable[[Deployment], None]
    servers: int = 1


def outage(seconds: int, lab: Deployment) -> None:
    host = lab.follower().host
    lab.disconnect(host)
    time.sleep(seconds)
    lab.reconnect(host)


def pause(lab: Deployment) -> None:
    host = lab.follower().host
    lab.pause(host)
    time.sleep(20)
    lab.resume(host)


def slow_uplink(lab: Deployment) -> None:
    """A worker offers 4 Mbit/s of messages to a link of 2 Mbit/s."""
    worker = lab.follower()
    lab.namespace(worker.host).limit_rate(2, burst_kb=32, queue_ms=100)
    worker.set_message_size(100_000)
    time.sleep(20)
    worker.set_message_size(MESSAGE_BYTES)
    lab.namespace(worker.host).remove_rate_limit()


def rolling_restart(lab: Deployment) -> None:
    for old in lab.running()[1:]:
        lab.add_worker().set_message_size(MESSAGE_BYTES)
        lab.stop(old.retire())


def restart_server(lab: Deployment) -> None:
    lab.stop(lab.servers[0])
    time.sleep(1)
    lab.start_server(lab.servers[0])


INCIDENTS = {
    "outage-45": Incident("Outage of 45 s", partial(outage, 45)),
    "outage-10": Incident("Outage of 10 s", partial(outage, 10)),
    "outage-3": Incident("Outage of 3 s", partial(outage, 3)),
    "pause": Incident("Worker paused for 20 s", pause),
    "slow-uplink": Incident("Slow uplink", slow_uplink),
    "rolling-restart": Incident("Rolling restart", rolling_restart),
    "lost-worker": Incident("Lost worker host", lambda lab: lab.power_off(lab.follower().retire())),
    "lost-leader": Incident("Lost leader host", lambda lab: lab.power_off(lab.leader().retire())),
    "restarted-server": Incident("Restarted server", restart_server),
    "lost-server": Incident("Lost server, 1 of 3", lambda lab: lab.power_off(lab.servers[0]), 3),
}
