"""The methods of a node that run leader jobs."""

from __future__ import annotations

from . import _calls, _termination
from ._constants import JOB_NO_RETRY, JOB_ONCE
from ._leader import Candidacy, LeaseLostError, Quorum, election
from ._leader_job import AsyncWork, LeaderJob, Work
from ._state import State
from ._times import Seconds, milliseconds


class Elections(State):
    """Leader jobs. A base class of :class:`Node`."""

    def run_as_leader(
        self,
        name: str,
        work: Work,
        *,
        quorum: Quorum = "auto",
        lease: Seconds = 3,
        watchdog: Seconds | None = None,
        retry: bool = True,
    ) -> None:
        """Calls ``work(lead)`` whenever this node leads, until the node leaves or is closed.

        The work runs on this thread, and must return promptly when ``lead.wait_end()`` returns
        True. The node then releases the lease and campaigns again, also after a ban is lifted.

        An exception of the work is logged. The node then campaigns again after a backoff of 1 s
        that doubles up to 30 s. With ``retry=False``, the exception ends the call instead, unless
        the term was already lost.

        With ``watchdog``, the term ends if ``lead.report_progress()`` is not called for that long.
        For periodic work, prefer :meth:`schedule`.
        """
        self.leader_job(name, quorum=quorum, lease=lease, watchdog=watchdog, retry=retry).run(work)

    async def run_as_leader_async(
        self,
        name: str,
        work: AsyncWork,
        *,
        quorum: Quorum = "auto",
        lease: Seconds = 3,
        watchdog: Seconds | None = None,
        retry: bool = True,
    ) -> None:
        """Like :meth:`run_as_leader`, but runs the work in a task that ends with its term.

        Cancelling this call cancels the work, waits for it, and then releases the lease. Without a
        ``watchdog``, the term also ends when the event loop has been blocked for 60 s.
        """
        job = self.leader_job(name, quorum=quorum, lease=lease, watchdog=watchdog, retry=retry)
        await job.run_async(work)
        await _termination.finish_leaving()

    def run_if_elected(
        self,
        name: str,
        work: Work,
        *,
        quorum: Quorum = "auto",
        lease: Seconds = 3,
        watchdog: Seconds | None = None,
        timeout: Seconds | None = None,
    ) -> bool:
        """Try-acquire: calls ``work(lead)`` once and returns True if this node wins the election.

        Returns False as soon as another member leads. Raises :class:`TimeoutError` if the election
        has no outcome within ``timeout``. The other arguments are those of :meth:`run_as_leader`.
        """
        return self._job(election(name, quorum, lease), watchdog, JOB_ONCE, timeout).run(work)

    async def run_if_elected_async(
        self,
        name: str,
        work: AsyncWork,
        *,
        quorum: Quorum = "auto",
        lease: Seconds = 3,
        watchdog: Seconds | None = None,
        timeout: Seconds | None = None,
    ) -> bool:
        """Like :meth:`run_if_elected`, for asyncio.

        Raises :class:`LeaseLostError` if the work was cancelled because its term ended.
        """
        job = self._job(election(name, quorum, lease), watchdog, JOB_ONCE, timeout)
        has_led = await job.run_async(work)
        if job.was_interrupted:
            raise LeaseLostError(f"this node no longer leads {name!r}, so its work was cancelled")
        return has_led

    def leader_job(
        self,
        name: str,
        *,
        quorum: Quorum = "auto",
        lease: Seconds = 3,
        watchdog: Seconds | None = None,
        retry: bool = True,
    ) -> LeaderJob:
        """Starts to campaign like :meth:`run_as_leader`, and returns a job to run and stop."""
        flags = 0 if retry else JOB_NO_RETRY
        return self._job(election(name, quorum, lease), watchdog, flags, None)

    def _job(
        self,
        encoded: tuple[str, int, int],
        watchdog: Seconds | None,
        flags: int,
        timeout: Seconds | None,
    ) -> LeaderJob:
        name, _, lease_ms = encoded
        watchdog_ms = milliseconds("watchdog", watchdog)
        watch = Candidacy(self, _calls.gossip_watch_job, *encoded, watchdog_ms, flags)
        retry = not flags & (JOB_ONCE | JOB_NO_RETRY)
        return LeaderJob(watch, name, lease_ms / 1000, timeout, retry=retry)
