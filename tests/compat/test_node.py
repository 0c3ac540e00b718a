"""A Node.js member exchanges values with a member of the current release."""

import pytest
from checkout import PATIENCE_SECONDS, REPOSITORY, TODAY, run
from cluster import Member
from support.waiting import until_equal

ECHO = """
    const { Node } = require("cluster-gossip");
    const node = new Node({ id: "new", bind: "127.0.0.1:0", seeds: process.argv[1] });
    node.view({ key: "question" }).on(async ({ value }) => {
      await node.waitHeld(node.append("journal", value));
      await node.close();
    });
"""


@pytest.mark.slow
def test_node_member_joins_a_release(old):
    member, value = Member("old", old, {"bind": "127.0.0.1:0"}), {"a": [1, 0.5, "é"]}
    try:
        member.set("question", value)
        command = ["tools/with-node.sh", "node", "-e", ECHO, member.address()]
        run(*command, cwd=REPOSITORY, env=TODAY.environment(), timeout=PATIENCE_SECONDS)
        assert [found for _, found in member.journal("new", 0)] == [value]
        until_equal("the Node.js member has left", lambda: member.members()["new"], "LEFT")
    finally:
        member.end()
