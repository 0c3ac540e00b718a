"""The adapters' incidents, and the figures that each prints. tests/backplanes has the scenarios."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from backplanes import recipe_incidents as incidents
from backplanes import slow_link
from backplanes.recipes import Site

Figures = dict[str, str]

# Seconds of traffic before the link slows down, and on the slow link.
BASELINE = 25
SLOW = 60


class Row(NamedTuple):
    title: str
    measure: Callable[[Site], Figures]
    hosts: int = 3
    has_redis: bool = True


def yes_no(value: bool) -> str:
    return "yes" if value else "no"


def gaps(site: Site, count: int) -> Figures:
    """The Redis adapters cannot report a gap."""
    return {} if site.redis else {"Workers with a gap": str(count)}


def measure_slow_link(site: Site, feed_host: int = 1) -> Figures:
    result = slow_link.measure(site, BASELINE, SLOW, feed_host)
    figures = {}
    for name, latency in (("Delivery", result.delivery), ("Call", result.call)):
        figures[f"{name} before (p50, ms)"] = f"{latency.before:.1f}"
        figures[f"{name} during (p50, ms)"] = f"{latency.during:.1f}"
        figures[f"{name}, ratio"] = f"{latency.during / latency.before:.2f}"
    return {
        **figures,
        "Memory before (MiB)": f"{result.memory_before:.0f}",
        "Peak memory (MiB)": f"{result.memory_peak:.0f}",
        "Messages lost": str(result.lost),
        **gaps(site, result.workers_with_gap),
    }


def newcomer(site: Site, result: incidents.Newcomer, *, changes_group: bool) -> Figures:
    figures = {"Message delivered": yes_no(result.is_delivered)}
    if changes_group:
        figures["Client removed"] = yes_no(result.is_removed)
        figures["Removal call failed"] = yes_no(result.is_refused)
    if not site.redis and not result.is_delivered:
        figures["Client told of a gap"] = yes_no(result.has_gap)
    return figures


def measure_server(site: Site) -> Figures:
    return newcomer(site, incidents.server_starts(site), changes_group=True)


def measure_job(site: Site, *, changes_group: bool) -> Figures:
    result = incidents.job_starts(site, changes_group=changes_group)
    figures = newcomer(site, result, changes_group=changes_group)
    if not site.redis:
        figures["Job warned"] = yes_no(result.has_warned)
        if site.name != "signalr":
            figures["`wait_sent` false"] = yes_no(result.is_unsent)
    return figures


def losses(scenario: Callable[[Site], incidents.Losses]) -> Callable[[Site], Figures]:
    def measure(site: Site) -> Figures:
        result = scenario(site)
        lost = f"{result.lost} of {result.expected}"
        return {"Messages lost": lost, **gaps(site, result.workers_with_gap)}

    return measure


ROWS = {
    "adapter-slow-link": Row("Slow link, three hosts", measure_slow_link),
    "adapter-slow-bystander": Row(
        "Slow link, feed from another host", lambda site: measure_slow_link(site, feed_host=2)
    ),
    "adapter-slow-pair": Row("Slow link, two hosts", measure_slow_link, hosts=2),
    "adapter-new-server": Row("A server starts in an outage", measure_server),
    "adapter-new-job": Row(
        "A job starts in an outage", lambda site: measure_job(site, changes_group=True)
    ),
    "adapter-short-job": Row(
        "A job ends in an outage", lambda site: measure_job(site, changes_group=False)
    ),
    "adapter-seed-restart": Row("A seed restarts in an outage", losses(incidents.seed_restarts)),
    "adapter-cold-start": Row("Cold start", losses(incidents.cold_start)),
    "adapter-rollout": Row("Clean rollout", losses(incidents.clean_rollout)),
    "adapter-upgrade": Row(
        "Upgrade and rollback", losses(incidents.upgrade_and_rollback), has_redis=False
    ),
}
