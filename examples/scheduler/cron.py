"""An APScheduler job that runs on only one of any number of processes.

On one host, run this in several terminals:

    CLUSTER_GOSSIP_CLUSTER=shop CLUSTER_GOSSIP_BIND=127.0.0.1:4711-4720 python cron.py

On the hosts web1, web2 and web3:

    export CLUSTER_GOSSIP_CLUSTER=shop CLUSTER_GOSSIP_SEEDS=web1,web2,web3
    export CLUSTER_GOSSIP_SECRET="${SECRET_KEY:?}"
    CLUSTER_GOSSIP_BIND=:4711 python cron.py
"""

import signal
import sys
import time

from apscheduler.schedulers.background import BackgroundScheduler  # type: ignore[import-not-found]
from cluster_gossip import Lead, Node, leave_on_signals


def report(node: Node, lead: Lead) -> None:
    """Stands for your job, which gives `lead.term` to its database with each write."""
    now = time.time()
    # The process may have been paused since the scheduler started this job.
    if lead.is_held:
        sys.stdout.write(f"report {int(now)} by {node.id} in term {lead.term}\n")
        sys.stdout.flush()


def schedule(node: Node, lead: Lead) -> None:
    """Runs the jobs until the term ends."""
    # A new one for each term: one that was only paused would repeat a run of the former leader.
    scheduler = BackgroundScheduler(timezone="UTC")
    scheduler.add_job(report, "cron", second="*", args=(node, lead))
    scheduler.start()
    try:
        lead.wait_end()
    finally:
        # Waits for running jobs, so that they have ended when the node resigns.
        scheduler.shutdown()


def main() -> None:
    """Stands as a candidate until the process is stopped."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    leave_on_signals()  # for SIGHUP
    with Node.from_env() as node:
        node.log_to()
        node.run_as_leader("cron", lambda lead: schedule(node, lead), retry=True)


if __name__ == "__main__":
    main()
