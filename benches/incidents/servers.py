"""The command lines of the servers. Several addresses form a replicated cluster."""

from __future__ import annotations

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WORKER = str(ROOT / "build/bench/incident-worker")


def gossip(address: str, cluster: list[str], folder: Path) -> list[list[str]]:
    """There is no server, so the workers' seeds take its place."""
    return [[WORKER, "gossip", "seed", address, *cluster]]


def redis(address: str, cluster: list[str], folder: Path) -> list[list[str]]:
    program = str(ROOT / "build/redis/bin/redis-server")
    server = [program, "--protected-mode", "no", "--dir", str(folder), "--appendonly", "yes"]
    if len(cluster) == 1:
        return [server]
    server += ["--repl-diskless-sync-delay", "0"]
    if address != cluster[0]:
        server += ["--replicaof", cluster[0], "6379"]
    config = folder / "sentinel.conf"
    lines = [
        f"sentinel monitor main {cluster[0]} 6379 2",
        # The defaults are 30 s and 3 minutes.
        "sentinel down-after-milliseconds main 3000",
        "sentinel failover-timeout main 5000",
        *(f"sentinel known-replica main {replica} 6379" for replica in cluster[1:]),
    ]
    config.write_text("\n".join(lines) + "\n")
    return [server, [program, str(config), "--sentinel"]]


def nats(address: str, cluster: list[str], folder: Path) -> list[list[str]]:
    lines = [
        f'server_name: "{address.replace(".", "-")}"',
        f'jetstream {{ store_dir: "{folder}" }}',
        # The default of 10 s could disconnect a subscriber during an outage.
        'write_deadline: "2m"',
    ]
    if len(cluster) > 1:
        routes = ", ".join(f'"nats://{other}:6222"' for other in cluster)
        lines.append(f'cluster {{ name: main, listen: "{address}:6222", routes: [{routes}] }}')
        lines.append('ping_interval: "1s"')
    config = folder / "nats.conf"
    config.write_text("\n".join(lines) + "\n")
    return [[str(ROOT / "build/nats/bin/nats-server"), "--config", str(config)]]


def etcd(address: str, cluster: list[str], folder: Path) -> list[list[str]]:
    peers = ",".join(f"{other}=http://{other}:2380" for other in cluster)
    command = [
        str(ROOT / "build/etcd/bin/etcd"),
        f"--name={address}",
        f"--data-dir={folder}",
        f"--initial-cluster={peers}",
        f"--listen-client-urls=http://{address}:2379",
        f"--advertise-client-urls=http://{address}:2379",
        f"--listen-peer-urls=http://{address}:2380",
        f"--initial-advertise-peer-urls=http://{address}:2380",
    ]
    return [command]


SERVERS = {"gossip": gossip, "redis": redis, "nats": nats, "etcd": etcd}
