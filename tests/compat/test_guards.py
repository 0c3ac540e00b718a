"""Each guard fails if a copy of the tree has a break, and passes if it has an addition."""

import contextlib
import re
import shutil
import subprocess
import sys

import pytest

from checkout import HERE, RELEASES, ROOT, TODAY, Checkout, missing_history

pytestmark = pytest.mark.slow

HEADER = "include/cluster_gossip.h"
TWINS_HPP = "bindings/cpp/cluster_gossip/throwing.hpp"
MEMBERS_PY = "bindings/python/src/cluster_gossip/_members.py"
RECORDS_PY = "bindings/python/src/cluster_gossip/_records.py"
CLUSTER_GO = "bindings/go/cluster.go"
CLUSTER_CS = "bindings/csharp/ClusterGossip/Node.Cluster.cs"
METHODS_TS = "bindings/node/lib/generated/methods.d.ts"
WIRE = "tests/golden/wire-1.txt"

# (file, text, replacement). Texts in the built files keep their length, which saves a build.
C_TYPE = HEADER, "synced(gossip_node node, int32_t", "synced(gossip_node node, int64_t"
CPP_OVERLOAD = TWINS_HPP, "    void kill() {", "    void kill(int = 0) {}\n    void kill() {"
PYTHON_NAME = MEMBERS_PY, "def forget(self, member:", "def forget(self, who:"
GO_SLICE = CLUSTER_GO, "type Ban struct {", "type Ban struct {\nmore []int"
CSHARP_OPTIONAL = CLUSTER_CS, "Forget(string member)", "Forget(string member, int more = 0)"
SEAL_LABEL = "library", "cluster-gossip 1", "cluster-gossip 2"

# name -> guard, a part of its message, change
BREAKS = {
    "C symbol": ("hold c]", "exports gossip_forget", ("library", "gossip_forget", "gossip_forgex")),
    "C library's name": ("hold c]", "is named", ("library", "gossip.so.1", "gossip.so.2")),
    "C constant": ("hold c]", "VALUE_JSON 7", (HEADER, "VALUE_JSON 7", "VALUE_JSON 8")),
    "C type": ("hold c]", "function gossip_wait_synced", C_TYPE),
    "C struct": (
        "hold c]",
        "struct gossip_node",
        (HEADER, "} gossip_node;", "int x; } gossip_node;"),
    ),
    "C++ name": ("hold cpp]", "node::forget(", (TWINS_HPP, "void forget(", "void drop(")),
    "C++ default": (
        "hold cpp]",
        "if_changed defaults to false",
        ("bindings/cpp/cluster_gossip/state.hpp", "if_changed = false;", "if_changed = true;"),
    ),
    "C++ ambiguous call": ("hold cpp]", "node::kill()", CPP_OVERLOAD),
    "Python parameter": ("hold python]", "Node.forget takes member", PYTHON_NAME),
    "Python tuple": (
        "hold python]",
        "Change unpacks to",
        (RECORDS_PY, "    tag: int\n", "    tag: int\n    more: int = 0\n"),
    ),
    "Python unit": (
        "python_program",
        "AssertionError",
        (
            "bindings/python/src/cluster_gossip/_settings.py",
            "(seconds=seconds)",
            "(seconds=seconds * 2)",
        ),
    ),
    "Node.js parameter": (
        "hold node]",
        "Node.forget takes 1",
        (METHODS_TS, "forget(member: string", "forget(member: string, more: number"),
    ),
    "Node.js unit": (
        "node_program",
        "AssertionError",
        ("bindings/node/lib/convert.js", "Math.ceil(ms)", "Math.ceil(ms * 1000)"),
    ),
    "Go signature": (
        "hold go]",
        "Forget(string)",
        (CLUSTER_GO, "Forget(member string", "Forget(member string, _ ...int"),
    ),
    "Go comparable": ("hold go]", "Ban is comparable", GO_SLICE),
    "Go module": (
        "hold go]",
        "prom: func Gatherer",
        ("bindings/go/prom/prom.go", "func Gatherer", "func New"),
    ),
    "C# optional parameter": ("hold csharp]", "Node.Forget(string member)", CSHARP_OPTIONAL),
    "C# interface": (
        "hold csharp]",
        "INode is abstract",
        (
            "bindings/csharp/ClusterGossip/INode.cs",
            "string Id { get; }",
            "string Id { get; } void More();",
        ),
    ),
    "C# package": (
        "hold csharp]",
        "Enabled.set",
        (
            "bindings/csharp/ClusterGossip.Extensions.Hosting/GossipHostOptions.cs",
            "get; set;",
            "get;",
        ),
    ),
    "Rust name": (
        "rust_names",
        "named `forget`",
        ("src/runtime/api/node/cluster.rs", "pub fn forget(", "pub fn drop_member("),
    ),
    "setting": (
        "hold settings]",
        "gossip_fanout has",
        ("library", "gossip_fanout", "gossip_fanoux"),
    ),
    "flat metric": (
        "hold metrics]",
        "flat dropped_forged",
        ("library", "dropped_forged", "dropped_forgex"),
    ),
    "metric's label": (
        "hold metrics]",
        'reason="send_dropped"',
        ("library", "send_dropped", "send_droppex"),
    ),
    "library's JSON": (
        "hold json]",
        "local_timestamp",
        ("library", "local_timestamp", "LOCAL_timestamp"),
    ),
    "flag": ("hold command]", "--keys-file", ("command", "keys-file", "keys-path")),
    "command's JSON": (
        "hold command]",
        "changes_per_second",
        ("command", "changes_per_second", "changes_per_minute"),
    ),
    "route": ("hold command]", "GET /healthz answers 200", ("command", "/healthz", "/healthy")),
    "settings text": (
        "settings_text",
        "tombstone_grace",
        ("library", "tombstone_grace", "tombstone_delay"),
    ),
    "keys file and sealed packets": ("keys_file", "dropped_forged", SEAL_LABEL),
    "key of a secret": (
        "secret_gives",
        "drops a packet",
        ("library", "cluster-gossip secret v1", "cluster-gossip secret v2"),
    ),
    "token file": ("token_file", "serve", ("command", "token-file", "token-path")),
    "snapshot": (
        "snapshot_has",
        "another encoding",
        ("library", "GossipDeltaValue", "GossipDeltaOther"),
    ),
    "snapshot's schema": (
        "hold proto]",
        "Any value = 4",
        ("proto/gossip.proto", "value = 4", "value = 3"),
    ),
    "golden frame": ("hold golden]", "10 ack 04000000", (WIRE, "10 ack 04", "10 ack 05")),
    "golden event": (
        "hold golden]",
        "held.hex",
        ("tests/golden/events/held.hex", "70 00 00 00 ", "78 00 00 00 "),
    ),
    "griffe": ("griffe", "Parameter was removed", PYTHON_NAME),
    "apidiff": ("apidiff", "old is comparable", GO_SLICE),
    "ApiCompat": ("apicompat", "CP0002", CSHARP_OPTIONAL),
}
# part of run_released_tests.py -> a test of the latest release, and a change that it must notice
BEHAVIOR_BREAKS = {
    "python": ("a_duration_as_a_number", BREAKS["Python unit"][2]),
    "node": ("the common edge cases", BREAKS["Node.js unit"][2]),
    "go": (
        "TestMessagesReachTheSelectedListeners",
        ("bindings/go/messages.go", "t.flags | sendNoSelf", "t.flags"),
    ),
    "cli": ("golden_file_is_restored", ("command", "gossip-backup", "gossip-export")),
}
ADDITIONS = {
    "C": ("hold c]", (HEADER, "} gossip_node;", "} gossip_node;\nint gossip_more(void);")),
    "C++": ("hold cpp]", (TWINS_HPP, "void kill() {", "void kill(int = 0) {")),
    "Python": (
        "hold python]",
        (MEMBERS_PY, "forget(self, member: str", "forget(self, member: str, more: int = 0"),
    ),
    "Go": ("hold go]", (CLUSTER_GO, "type Ban struct {", "type Ban struct {\nMore int")),
    "C#": (
        "hold csharp]",
        (CLUSTER_CS, "void Forget(", "void Forget(int more) { } public unsafe void Forget("),
    ),
    "Node.js": (
        "hold node]",
        (METHODS_TS, "forget(member: string", "forget(member: string | number, more?: number"),
    ),
    "golden": ("hold golden]", (WIRE, "10 ack", "36 more 00\n10 ack")),
}


@pytest.fixture(scope="module")
def copy(tmp_path_factory):
    root = tmp_path_factory.mktemp("guards") / "tree"
    built = shutil.ignore_patterns(".git", "build", "dist", "target", "node_modules", "*.a")
    shutil.copytree(ROOT, root, ignore=built, symlinks=True)
    # The adapter's type declarations import Socket.IO's types.
    (root / "node_modules").symlink_to(ROOT / "node_modules")
    shutil.copy(TODAY.library, root / "library")
    shutil.copy(TODAY.command, root / "command")
    yield Checkout(root, root / "library", root / "command")
    shutil.rmtree(root)


@contextlib.contextmanager
def changed(copy, name, text, replacement):
    path = copy.root / name
    before = path.read_bytes()
    assert text.encode() in before, f"{name} lacks {text!r}: choose another change for this test"
    path.write_bytes(before.replace(text.encode(), replacement.encode()))
    try:
        yield
    finally:
        path.write_bytes(before)


def check(copy, guard):
    words = [sys.executable, "-m", "pytest", "-q", "-rs", "-p", "no:cacheprovider", "--tb=short"]
    # "hold c]" selects the facts of the kind c, and not those of cpp.
    words += [HERE, "--ignore", __file__, "-k", guard.replace(" ", " and -")]
    done = subprocess.run(
        words, env=copy.environment(), capture_output=True, text=True, check=False
    )
    print(done.stdout, done.stderr)
    if "NOT CHECKED" in done.stdout:
        pytest.skip("NOT CHECKED: this guard needs a release that the git history lacks")
    return done


@pytest.mark.parametrize("name", BREAKS)
def test_break_fails(copy, name):
    guard, message, change = BREAKS[name]
    with changed(copy, *change):
        done = check(copy, guard)
    assert done.returncode == pytest.ExitCode.TESTS_FAILED
    assert message in done.stdout


def test_other_exit_status_fails(copy, tmp_path):
    wrapper = tmp_path / "command"
    wrapper.write_text(f"""#!/bin/sh
        case "$*" in *"get nothing") "{copy.command}" "$@" || exit 4 ;; esac
        exec "{copy.command}" "$@"
    """)
    wrapper.chmod(0o755)
    done = check(copy._replace(command=wrapper), "hold command]")
    assert "was: `get nothing` ends with 1" in done.stdout


@pytest.mark.parametrize("part", BEHAVIOR_BREAKS)
def test_released_tests_fail_on_changed_behavior(copy, part):
    test, change = BEHAVIOR_BREAKS[part]
    if reason := missing_history(RELEASES[-1].name):
        pytest.skip(reason)
    # The CLI's tests compile the crate, which the copy would have to do again.
    env = copy._replace(root=ROOT if part == "cli" else copy.root).environment()
    words = [sys.executable, HERE / "run_released_tests.py", part, "-k", test]
    with changed(copy, *change):
        done = subprocess.run(words, env=env, capture_output=True, text=True, check=False)
    print(done.stdout, done.stderr)
    assert done.returncode == 1
    assert re.search(f"^FAILED {part}: .*{test}", done.stdout, re.MULTILINE)


@pytest.mark.parametrize("name", ADDITIONS)
def test_addition_passes(copy, name):
    guard, change = ADDITIONS[name]
    with changed(copy, *change):
        assert check(copy, guard).returncode == pytest.ExitCode.OK
