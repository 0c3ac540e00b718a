"""Loads the alert rules and the queries of the dashboard with Prometheus's `promtool`.

The series are those of a real node, so a wrong name or label fails too. A real Alertmanager applies
the inhibition rules.
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
import urllib.request
from pathlib import Path

import pytest
from support.waiting import until

ROOT = Path(__file__).resolve().parents[2]
PROMTOOL = shutil.which("promtool") or ROOT / "build/prometheus/bin/promtool"
CLI = ROOT / "target" / "debug" / "cluster-gossip"
ALERTS = ROOT / "docs" / "prometheus" / "alerts.yml"
DASHBOARD = ALERTS.with_name("dashboard.json")

# For each alert: series of the broken node, and their values in 20 minutes.
FAULTS = {
    "GossipNodeCutOff": ("isolated", "1+0x20"),
    "GossipMembersDisagree": ('members{status="alive"}', "7+0x20"),
    "GossipNodeNotJoined": ('state{state="starting"}', "1+0x20"),
    "GossipMemberLost": ("members_lost_total", "0x15 1x5"),
    "GossipMemberBanned": ('members{status="banned"}', "1+0x20"),
    "GossipNoLeader": ("elections_without_leader", "1+0x20"),
    "GossipJobFailing": ("job_failures_total", "0x15 1x5"),
    "GossipJobEnded": ("jobs_ended", "1+0x20"),
    "GossipSharedValueRejected": ("shared_values_rejected", "1+0x20"),
    "GossipPathBlocked": ("path_faults", "1+0x20"),
    "GossipNotSealed": ("keys_unenforced", "1+0x20"),
    "GossipMembersFlap": ("refutations_total", "0+1x20"),
    "GossipTimersLate": ('timer_lateness_seconds_bucket{le="+Inf"}', "0+60x20"),
    "GossipPacketsRefused": ('dropped_total{reason="key"}', "0+60x20"),
    "GossipConfigRejected": ("config_rejected_keys", "1+0x20"),
    "GossipEntriesRefused": ('entries_total{result="refused"}', "0+1x20"),
    "GossipMessagesDropped": ('direct_messages_total{result="dropped"}', "0+1x20"),
    "GossipSharedFileFailing": ("shared_file_failing", "1+0x20"),
    "GossipSharedValuesGone": ("shared_values_permanent", "50x5 1x15"),
}
NODE_RULES = ALERTS.read_text().split("name: cluster-gossip-services")[0]
FIRING = 'count by (alertname, culprit) (ALERTS{alertstate="firing"})'
# Needs every escape that a label value has.
BANNED_ID = 'a "b" \\ c\nd'
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


@pytest.fixture(scope="module")
def metrics():
    sys.path.insert(0, str(ROOT / "bindings" / "python" / "src"))
    from cluster_gossip import Node

    with Node(cluster="monitoring", bind="127.0.0.1:0") as node:
        node.wait_synced()
        return node.metrics_text()


@pytest.fixture(scope="module")
def findings(metrics):
    """The metrics of a real dashboard that shows one problem and one warning."""
    from cluster_gossip import Node

    settings = {"name": "web-1", "test_cut": "127.0.0.1:1"}
    with Node(cluster="monitoring", bind="127.0.0.1:0", **settings) as node:
        node.wait_synced()
        command = [CLI, "-a", node.address, "serve", "--listen", "127.0.0.1:0"]
        node.ban(BANNED_ID)
        node.set("service:web", "http://127.0.0.1:80")
        node.share("schedule:invoices", {"schedule": "1h", "done_ms": 1, "next_ms": 2})
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
            try:
                url = server.stdout.readline().partition("?")[0] + "metrics"

                def scrape():
                    with OPENER.open(url) as response:
                        return response.read().decode()

                until("both findings", lambda: scrape().count("cluster_gossip_finding{") == 2)
                return scrape()
            finally:
                server.kill()


def promtool(*arguments, text=""):
    command = [PROMTOOL, *arguments]
    done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def without_worker(series: str) -> str:
    return re.sub(r',?worker="\d+"', "", series).replace("{}", "")


def scraped(metrics, instance, fault=(None, None)):
    """Yields the series of a node. They are constant, except that of the fault."""
    # The .NET hosting package adds this gauge, and its tests check the name.
    metrics += "cluster_gossip_config_rejected_keys 0\n"
    pattern = r"^cluster_gossip_(\w+)({.*})? (\S+)$"
    for name, labels, value in re.findall(pattern, metrics, re.MULTILINE):
        yield {
            "series": f'cluster_gossip_{name}{{job="shop",instance="{instance}",{labels[1:-1]}}}',
            "values": fault[1] if without_worker(name + labels) == fault[0] else f"{value}+0x20",
        }


def expect(folder, series, results, interval="1m"):
    """Checks that each query returns series with exactly these labels, and the value 1."""
    queries = [
        {"expr": query, "eval_time": "20m", "exp_samples": [{"labels": x, "value": 1} for x in ids]}
        for query, ids in results.items()
    ]
    test = {"interval": interval, "input_series": list(series), "promql_expr_test": queries}
    # JSON is YAML.
    file = {"rule_files": [str(ALERTS)], "evaluation_interval": interval, "tests": [test]}
    (folder / "test.yml").write_text(json.dumps(file))
    promtool("test", "rules", folder / "test.yml")


def test_metrics_follow_the_conventions(metrics):
    assert re.search(r"\ncluster_gossip_load_lag_seconds{.*} 0\n", metrics)
    promtool("check", "metrics", text=metrics)


def test_flat_metrics_follow_the_conventions(metrics):
    from cluster_gossip import Node

    with Node(cluster="monitoring", bind="127.0.0.1:0", id="a", prometheus_flat=True) as node:
        text = node.metrics_text()
    assert 'cluster_gossip_members_present{member="a"} 1' in text and text != metrics
    # promtool wants seconds, but flat values are integers.
    promtool("check", "metrics", text=text.replace("load_lag_microseconds", "load_lag"))


def test_cut_off_alert_outlasts_the_isolated_gauge(metrics, tmp_path):
    series = scraped(metrics, "a", ("partitioned", "1+0x20"))
    alerts = ['{alertname="GossipNodeCutOff"}', '{alertname="GossipPartition"}']
    expect(tmp_path, series, {FIRING: alerts})


def test_healthy_nodes_raise_no_alert(metrics, tmp_path):
    expect(tmp_path, [*scraped(metrics, "a"), *scraped(metrics, "b")], {"ALERTS": []})


@pytest.mark.parametrize("alert", re.findall(r"- alert: (\w+)", NODE_RULES))
def test_fault_raises_its_alert_only(metrics, tmp_path, alert):
    series = [*scraped(metrics, "a"), *scraped(metrics, "b", FAULTS[alert])]
    firing = 'count by (alertname) (ALERTS{alertstate="firing",alertname!="GossipPartition"})'
    expect(tmp_path, series, {firing: [f'{{alertname="{alert}"}}']})


def test_findings_follow_the_conventions(findings):
    promtool("check", "metrics", text=findings)


def test_lasting_findings_raise_alerts_that_name_the_culprit(findings, tmp_path):
    problem = f'{{alertname="GossipProblem",culprit={json.dumps(BANNED_ID)}}}'
    warning = '{alertname="GossipWarning",culprit="web-1"}'
    expect(tmp_path, scraped(findings, "a"), {FIRING: [problem, warning]})


@pytest.mark.parametrize("before", ["0x19", "_x20"], ids=["healthy", "not running"])
def test_new_findings_raise_no_alert_yet(findings, tmp_path, before):
    series = [each for each in scraped(findings, "a") if "_finding" in each["series"]]
    expect(tmp_path, [{**each, "values": f"{before} 1"} for each in series], {FIRING: []})


@pytest.mark.parametrize("kind", ["lost", "plaintext"])
def test_notice_raises_an_alert_only_for_a_lost_member(tmp_path, kind):
    notice = f'cluster_gossip_finding{{level="notice",kind="{kind}",culprit="web-1"}} 1\n'
    alert = '{alertname="GossipMemberStillMissing",culprit="web-1"}'
    expect(tmp_path, scraped(notice, "a"), {FIRING: [alert] if kind == "lost" else []})


def test_dashboard_that_is_down_raises_an_alert_unlike_other_targets(findings, tmp_path):
    series = [{**each, "values": "0x5 stale"} for each in scraped(findings, "a")]
    series += [{"series": f'up{{job="shop",instance="{x}"}}', "values": "1x5 0x15"} for x in "ab"]
    expect(tmp_path, series, {FIRING: ['{alertname="GossipDashboardDown"}']})


def test_each_query_of_the_dashboard_finds_series(findings, tmp_path):
    text = DASHBOARD.read_text().replace("$job", "shop").replace("$window", "5m")
    queries = [each["expr"] for panel in json.loads(text)["panels"] for each in panel["targets"]]
    assert queries
    expect(tmp_path, scraped(findings, "a"), {f"group({query})": ["{}"] for query in queries})


def endpoints(state: str) -> str:
    return f'service_endpoints{{service_name="web",state="{state}"}}'


FAILING, OVERDUE, PAUSED = (
    f'schedule_{it}{{schedule="invoices"}}' for it in ("failing", "overdue", "paused")
)

# The values of series at intervals of 15 s, and the only alert that ever fires.
INCIDENTS: dict[str, tuple[dict[str, str], str | None]] = {
    "hung application": ({endpoints("unresponsive"): "0x9 1x70"}, "GossipEndpointUnhealthy"),
    "database down for a minute": (
        {
            endpoints("healthy"): "3x9 0x2 3x67",
            endpoints("failing"): "0x9 3x2 0x67",
            FAILING: "0x8 1x5 0x65",
        },
        "GossipServiceDown",
    ),
    "restart of the only replica": (
        {endpoints("healthy"): "1x9 0x2 1x67", endpoints("starting"): "0x9 1x2 0x67"},
        None,
    ),
    "service that stays away": ({endpoints("healthy"): "1x9 0x70"}, "GossipServiceDown"),
    "failing schedule": ({FAILING: "0x9 1x70", OVERDUE: "0x13 1x66"}, "GossipScheduleFailing"),
    "paused schedule": ({FAILING: "0x9 1x70", PAUSED: "0x11 1x68"}, None),
    "overdue schedule": ({OVERDUE: "0x9 1x70"}, "GossipScheduleOverdue"),
}


@pytest.mark.parametrize("instances", ["a", "abc"], ids=["dashboard", "members"])
@pytest.mark.parametrize("incident", INCIDENTS)
def test_incident_raises_one_alert(
    findings: str, tmp_path: Path, incident: str, instances: str
) -> None:
    faults, alert = INCIDENTS[incident]
    pattern = r"^cluster_gossip_((?:service_endpoints|schedule_).*) (\S+)$"
    found = re.findall(pattern, findings, re.MULTILINE)
    assert faults.keys() <= {without_worker(name) for name, _ in found}
    series = [
        {
            "series": f'cluster_gossip_{name[:-1]},job="shop",instance="{instance}"}}',
            "values": faults.get(without_worker(name), f"{value}x80"),
        }
        for instance in instances
        for name, value in found
    ]
    ever = 'count by (alertname) (max_over_time(ALERTS{alertstate="firing"}[20m]))'
    expect(tmp_path, series, {ever: [f'{{alertname="{alert}"}}'] if alert else []}, "15s")


def test_workers_behind_one_port_give_true_rates_and_lasting_alerts(tmp_path: Path) -> None:
    """Two workers answer in turn. Each sends one byte per second, and one has ended a job."""

    def worker(port: int, name: str, start: int, step: int = 0) -> dict[str, str]:
        values = [str(start + step * i) if i % 2 == port % 2 else "stale" for i in range(81)]
        labels = f'job="shop",instance="a",worker="{port}"'
        return {"series": f"cluster_gossip_{name}{{{labels}}}", "values": " ".join(values)}

    series = []
    for port in (4711, 4712):
        series += [
            worker(port, "datagram_bytes_total", 1000 * port, 15),
            worker(port, "job_failures_total", port),
            worker(port, "elections_without_leader", 1),
            worker(port, "jobs_ended", port % 2),
        ]
    rate = "sum without (worker) (rate(cluster_gossip_datagram_bytes_total[5m]))"
    alerts = ['{alertname="GossipNoLeader"}', '{alertname="GossipJobEnded"}']
    expect(tmp_path, series, {FIRING: alerts, f"group(abs({rate} - 2) < 0.01)": ["{}"]}, "15s")


def test_every_series_has_the_port_as_its_worker_label() -> None:
    from cluster_gossip import Node

    with Node(cluster="monitoring", bind="127.0.0.1:0") as node:
        text, label = node.metrics_text(), f'worker="{node.address.rpartition(":")[2]}"'
    assert all(label in line for line in text.splitlines() if not line.startswith("#"))


# The alerts that fire together: the cause, and then its symptoms. A finding's kind follows a colon.
CAUSES = {
    "partition": "Partition NodeCutOff NoLeader MembersDisagree MemberLost ServiceDown "
    "ScheduleOverdue Problem:partition Problem:split Problem:unreachable Problem:leaderless",
    "database": "ServiceDown EndpointUnhealthy ScheduleFailing JobFailing NoLeader "
    "Problem:leaderless Warning:job_failed",
    "election": "NoLeader ScheduleOverdue Problem:quorum",
    "another cluster": "ScheduleFailing",
}


def alertmanager() -> list[str]:
    """Debian's build reads its templates from /usr/share, so it needs a mount namespace."""
    if installed := shutil.which("alertmanager"):
        return [installed]
    script = 'mount --bind "$0/share" /usr/share && exec "$0/bin/prometheus-alertmanager" "$@"'
    return ["unshare", "-rm", "sh", "-c", script, str(ROOT / "build/alertmanager")]


def test_alertmanager_lets_only_the_cause_and_unrelated_alerts_through(tmp_path: Path) -> None:
    alerts, expected = [], set()
    for job, names in CAUSES.items():
        for name, _, kind in (each.partition(":") for each in [*names.split(), "Problem:banned"]):
            assert f"alert: Gossip{name}\n" in ALERTS.read_text()
            alerts.append({"labels": {"job": job, "alertname": f"Gossip{name}", "kind": kind}})
        expected |= {(job, f"Gossip{names.split()[0]}", ""), (job, "GossipProblem", "banned")}
    log = tmp_path / "log"
    command = [
        *alertmanager(),
        f"--config.file={ALERTS.with_name('alertmanager.yml')}",
        f"--storage.path={tmp_path}",
        "--web.listen-address=127.0.0.1:0",
        "--cluster.listen-address=",
    ]
    with log.open("w") as file, subprocess.Popen(command, stderr=file) as server:
        try:
            pattern = r'Listening on" address=(\S+)'
            [address] = until("it listens", lambda: re.findall(pattern, log.read_text()))
            url = f"http://{address}/api/v2/alerts"
            headers = {"Content-Type": "application/json"}
            OPENER.open(urllib.request.Request(url, json.dumps(alerts).encode(), headers)).close()

            def notified() -> set[tuple[str, str, str]]:
                with OPENER.open(f"{url}?inhibited=false") as response:
                    found = [alert["labels"] for alert in json.load(response)]
                return {(it["job"], it["alertname"], it.get("kind", "")) for it in found}

            until("the symptoms are inhibited", lambda: notified() == expected)
        finally:
            server.kill()
