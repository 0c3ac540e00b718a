"""The incidents. Each function returns once its fault is repaired, or has become permanent."""

from __future__ import annotations

import signal
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from deployment import MESSAGE_BYTES, Lab


@dataclass(frozen=True)
class Incident:
    title: str
    cause: Callable[[Lab], None]
    servers: int = 1


def outage(seconds: int, lab: Lab) -> None:
    host = lab.follower().host
    host.disconnect()
    time.sleep(seconds)
    host.reconnect()


def pause(lab: Lab) -> None:
    host = lab.follower().host
    host.signal(signal.SIGSTOP)
    time.sleep(20)
    host.signal(signal.SIGCONT)


def slow_uplink(lab: Lab) -> None:
    """A worker offers 4 Mbit/s of messages to a link of 2 Mbit/s."""
    worker = lab.follower()
    tc = partial(worker.host.namespace.run, "tc", "-batch", "-")
    tc(text="qdisc add dev eth0 root tbf rate 2mbit burst 32kb latency 100ms\n")
    worker.set_message_size(100_000)
    time.sleep(20)
    worker.set_message_size(MESSAGE_BYTES)
    tc(text="qdisc delete dev eth0 root\n")


def rolling_restart(lab: Lab) -> None:
    for old in lab.running()[1:]:
        lab.add_worker().set_message_size(MESSAGE_BYTES)
        old.retire().stop(signal.SIGTERM)


def restart_server(lab: Lab) -> None:
    lab.servers[0].stop(signal.SIGTERM)
    time.sleep(1)
    lab.start_server(lab.servers[0])


INCIDENTS = {
    "outage-45": Incident("Outage of 45 s", partial(outage, 45)),
    "outage-10": Incident("Outage of 10 s", partial(outage, 10)),
    "outage-3": Incident("Outage of 3 s", partial(outage, 3)),
    "pause": Incident("Worker paused for 20 s", pause),
    "slow-uplink": Incident("Slow uplink", slow_uplink),
    "rolling-restart": Incident("Rolling restart", rolling_restart),
    "lost-worker": Incident("Lost worker host", lambda lab: lab.follower().retire().lose()),
    "lost-leader": Incident("Lost leader host", lambda lab: lab.leader().retire().lose()),
    "restarted-server": Incident("Restarted server", restart_server),
    "lost-server": Incident("Lost server, 1 of 3", lambda lab: lab.servers[0].lose(), servers=3),
}
