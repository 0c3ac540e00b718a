"""Runs tests/edge-cases.txt, which all languages share."""

from __future__ import annotations

from collections.abc import Callable

from cluster_gossip import GossipError, Merge, Node
from conftest import PATIENCE, ROOT


def operations(node: Node) -> dict[str, Callable[[str], object]]:
    def lead(name: str, lease: float = 3) -> None:
        with node.leading(name, quorum=0, lease=lease, timeout=PATIENCE):
            pass

    return {
        "set": lambda key: node.set(key, 1),
        "share": lambda key: node.share(key, 1),
        "append": lambda key: node.append(key, 1),
        "get": node.get,
        "get_own": node.get_own,
        "get_shared": node.get_shared,
        "delete": node.delete,
        "merge": lambda key: node.merged(key, Merge.SUM),
        "journal": lambda key: node.read_journal(node.id, key),
        "set_ttl": lambda micros: node.set("ttl", 1, ttl=int(micros) / 1e6),
        "share_ttl": lambda micros: node.share("ttl", 1, ttl=int(micros) / 1e6),
        "keep": lambda count: node.append("keep", 1, int(count)),
        "owners": lambda tag: node.owners("k", tag=tag),
        "owns": lambda tag: node.owns("k", tag=tag),
        "owner_count": lambda count: node.owners("k", int(count)),
        "owners_changes": lambda tag: node.owners_changes(tag=tag).close(),
        "consensus": lambda tag: node.consensus("k", tag=tag).close(),
        "lead": lead,
        "lease": lambda micros: lead("lease", int(micros) / 1e6),
        "leader": node.leader,
        "ban": node.ban,
        "ban_for": lambda micros: node.ban("other", duration=int(micros) / 1e6),
        "setting": node.setting,
        "reset": node.reset_setting,
        "members": lambda _: node.members(),
        "roster": lambda _: node.next_roster(timeout=PATIENCE),
        "wait_synced": lambda _: node.wait_synced(PATIENCE),
        "close": lambda _: node.close(),
    }


def expand(argument: str) -> str:
    if argument.startswith("x*"):
        return "x" * int(argument[2:])
    return argument.strip('"').replace("\\0", "\0")


def test_edge_cases(node: Node) -> None:
    lines = (ROOT / "tests" / "edge-cases.txt").read_text(encoding="utf-8").splitlines()
    rows = [line for line in lines if line and not line.startswith("#")]
    calls, failures = operations(node), []
    node.wait_synced(PATIENCE)
    for row in rows:
        operation, argument, expected, *words = row.split()
        status, message = "OK", ""
        try:
            calls[operation](expand(argument))
        except GossipError as error:
            status, message = error.name.replace("GOSSIP_ERR_", ""), error.message
        if status != expected or " ".join(words) not in message:
            failures.append(f"{row}: got {status} {message}")
    assert rows and not failures, "\n".join(failures)
