"""A scheduled job that runs in only one worker of all replicas: a periodic price report."""

from __future__ import annotations

import asyncio
import logging
import os
import time

import database
from cluster_gossip import Lead, Node

INTERVAL = float(os.getenv("REPORT_INTERVAL", "10"))
# A leader that completes no report for this long hands the job to another worker.
WATCHDOG = 2 * INTERVAL + 30

logger = logging.getLogger(__name__)


async def run(node: Node) -> None:
    """Writes reports whenever this worker is the leader. Returns when the node closes."""

    async def write_reports(lead: Lead) -> None:
        while True:
            # Follows the wall clock, so that a new leader keeps the schedule.
            await asyncio.sleep(INTERVAL - time.time() % INTERVAL)
            if await database.store_report(time.time(), node.id, lead.term):
                lead.report_progress()
            else:
                logger.warning("a newer leader has fenced off the report of term %d", lead.term)

    await node.run_as_leader_async("reports", write_reports, watchdog=WATCHDOG, retry=True)
