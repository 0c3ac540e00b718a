"""What users have stored with a release opens, and means the same."""

import base64
import contextlib
import http.client
import json
import shutil
import subprocess

import pytest
import stored
from checkout import HERE, PATIENCE_SECONDS, RELEASES, TODAY
from support.ports import free_ports
from support.waiting import until

from wire import Packet, varint


@pytest.fixture(params=RELEASES, ids=lambda folder: folder.name)
def release(request):
    """The folder with the stored files of a release."""
    return request.param


@pytest.fixture
def expected(release):
    return json.loads((release / "stored/expected.json").read_text())


def answer(node, packet):
    with stored.own_socket() as own:
        return exchange(own, node, packet)


def exchange(own, node, packet):
    """Sends a packet to a node, and returns its answer. Fails if the node drops the packet."""
    own.connect(("127.0.0.1", int(node.address.rpartition(":")[2])))
    own.send(packet)
    own.settimeout(0.1)
    for _ in range(10 * PATIENCE_SECONDS):
        try:
            return own.recv(65536)
        except TimeoutError:
            drops = {k: v for k, v in node.metrics().items() if k.startswith("dropped_") and v}
            assert not drops, f"the node drops a packet of the release: {drops}"
    raise AssertionError("the node does not answer a packet of the release")


def test_settings_text_gives_same_settings(release, expected):
    text, wanted = (release / "stored/settings.conf").read_text(), expected["settings.conf"]
    assert stored.settings_in_force(text, wanted) == wanted


def test_defaults_bounds_and_choices_stay_allowed(expected):
    for name, values in expected["allowed values"].items():
        for text, wanted in values.items():
            if f"{name}={text}" != "defaults=1":  # see test_stored_settings.py
                assert stored.in_force(name, text) == wanted, name


def test_keys_file_opens_sealed_packets_of_each_key(release, expected):
    for packet in map(bytes.fromhex, expected["sealed packets"]):
        with stored.node(seal="require", keys_file=str(release / "stored/keys.txt")) as node:
            found = answer(node, packet)
            assert node.metrics()["frames_received_observe"] == 1
        # Magic, version and flags; the cluster; the target is the sender of the request.
        assert (found[:3], found[4:8], found[16:24]) == (packet[:3], packet[4:8], packet[8:16])


def test_plain_packets_get_in_and_have_same_digest(expected):
    request = Packet.read(bytes.fromhex(expected["plain packet"]))
    with stored.node(id="server", topology_members=0) as node, stored.own_socket() as own:
        until("the node has written its version", lambda: bool(node.get("cluster:version")))
        watermark = node.set("key", "value")
        until("the engine has the entry", lambda: f"held to {watermark}" in node.describe())
        challenge = Packet.read(exchange(own, node, request.encode()))
        assert (challenge.cluster, challenge.target) == (request.cluster, request.sender)
        welcome = Packet.read(exchange(own, node, request.with_token(challenge).encode()))
    assert welcome.record_id() == "server"
    assert welcome.digest() == welcome.digest_of_sender(watermark), "the digest has changed"


def test_journal_positions_keep_their_meaning(expected):
    with stored.node(id="stored", topology_members=0) as node:
        life = Packet.read(answer(node, bytes.fromhex(expected["plain packet"]))).sender
        until("the node has written its version", lambda: bool(node.get("cluster:version")))
        seq = node.set("key", "value")
        # What a reader of the release has stored for the first entry.
        position = life >> 41 << 40 | seq + 1
        assert node.append("journal", "one") == position, "positions have another form"
        node.append("journal", "two")
        assert [each.value for each in node.read_journal("stored", "journal", position)] == ["two"]
        for former_life in expected["positions"]:
            found = node.read_journal("stored", "journal", former_life)
            assert [each.value for each in found] == ["one", "two"]


def fields(message):
    """Field number -> values, for a protobuf message of numbers and bytes."""
    found, rest = {}, iter(message)
    for first in rest:
        tag, value = varint(rest, first), varint(rest)
        if tag & 7 == 2:
            value = bytes(next(rest) for _ in range(value))
        found.setdefault(tag >> 3, []).append(value)
    return found


def entries(snapshot):
    """Reads a snapshot with the field numbers of the first release, without what varies."""
    found = {}
    for member in map(fields, fields(snapshot)[1]):
        for pair in map(fields, fields(member[2][0])[1]):
            entry = fields(pair[2][0])
            value = fields(entry[4][0])
            assert entry[2][0] > 0, "it has a sequence number"
            assert 1e12 < entry[5][0] < 1e13, "its time is in milliseconds"
            if pair[1] == [b"journal"]:
                value[2] = [fields(row)[2] for row in fields(value[2][0])[1]]
            found[member[1][0], pair[1][0]] = value
    return found


def test_snapshot_has_same_encoding(release):
    wanted = entries((release / "stored/snapshot.bin").read_bytes())
    assert len(wanted) == 8
    assert entries(stored.example()[0]) == wanted, "snapshots have another encoding"


def files(pattern):
    paths = sorted(HERE.glob(f"releases/*/{pattern}"))
    assert paths, f"no release has {pattern}"
    return pytest.mark.parametrize(
        "path", paths, ids=lambda path: f"{path.parents[1].name}-{path.name}"
    )


def shared_values(node):
    return {entry.key: entry.value for entry in node.shared_entries()}


@files("stored/shared-values.bin")
def test_shared_values_file_has_its_values_default_and_deletion(path, tmp_path):
    with stored.node(shared_file=str(shutil.copy(path, tmp_path))) as node:
        node.wait_synced(PATIENCE_SECONDS)
        # A default loses to a deletion, so this has no effect.
        node.share_default("deleted", 2)
        assert shared_values(node) == stored.SHARED
        assert node.get_shared("text").member == "stored"
        backup = json.loads(stored.command(node, "backup"))
    assert [each["key"] for each in backup["values"] if each.get("default")] == ["default"]


@files("stored/backup.json")
def test_backup_restores_its_values(path, tmp_path):
    with stored.node() as node:
        node.wait_synced(PATIENCE_SECONDS)
        stored.command(node, "restore", path, "--undo-file", tmp_path / "undo.json")
        assert shared_values(node) == stored.SHARED


@files("stored/secret.json")
def test_secret_gives_same_key(path):
    found = json.loads(path.read_text())
    assert stored.derived_key(found["secret"]) == found["key"]
    for settings in ({"secret": found["secret"]}, {"seal": "require", "keys": [found["key"]]}):
        with stored.node(**settings) as node:
            answer(node, bytes.fromhex(found["packet"]))
            assert node.metrics()["frames_received_observe"] == 1


@files("stored/secret.txt")
def test_secret_file_gives_same_key(path):
    packet = json.loads(path.with_name("secret-file.json").read_text())["packet"]
    with stored.node(secret_file=str(path)) as node:
        answer(node, bytes.fromhex(packet))
        assert node.metrics()["frames_received_observe"] == 1


@files("stored/schedule.bin")
def test_schedule_continues_its_record(path, tmp_path):
    wanted, during_run = json.loads(path.with_name("schedule.json").read_text()), []
    with stored.node(shared_file=str(shutil.copy(path, tmp_path))) as node:
        node.wait_synced(PATIENCE_SECONDS)
        assert node.get_shared("schedule:report").value == wanted
        # The leader rewrites the record when a run starts, so these fields have passed its decoder.
        node.schedule("report", "5s", lambda: during_run.append(node.get_shared("schedule:report")))
        record = until("a run starts", lambda: during_run)[0].value
    assert record["started_ms"] != wanted["started_ms"]
    for field in ("succeeded_ms", "failed_ms", "error"):
        assert record[field] == wanted[field]


@files("stored/registry.txt")
def test_registry_file_lists_its_addresses(path, tmp_path):
    registry = tmp_path / "registry"
    with stored.own_socket("127.0.0.2") as single, stored.own_socket("127.0.0.3") as ranged:
        ports = {"port": single.getsockname()[1], "range": ranged.getsockname()[1]}
        registry.write_text(path.read_text().format(**ports))
        # A line without a port stands for the node's own port, or for the default if that is 0.
        bind = f"127.0.0.1:{free_ports()}"
        with stored.gossip.Node(bind=bind, registry=f"file+{registry}") as node:
            assert single.recv(65536)
            assert ranged.recv(65536)
            # One invalid line would void the whole list.
            until("the list is accepted", lambda: "3 listed" in node.describe())


def status(host, **headers):
    with contextlib.closing(http.client.HTTPConnection(host, timeout=PATIENCE_SECONDS)) as client:
        client.request("GET", "/api/health", headers=headers)
        return client.getresponse().status


@files("stored/token.txt")
def test_token_file_admits_its_token(path):
    token = path.read_text().strip()
    basic = base64.b64encode(f"admin:{token}".encode()).decode()
    words = [TODAY.command, "--json", "serve", "--listen=127.0.0.1:0", f"--token-file={path}"]
    with stored.node() as node, contextlib.ExitStack() as stack:
        words += ["--address", node.address, "--setting=bind=127.0.0.1:0"]
        server = stack.enter_context(subprocess.Popen(words, stdout=subprocess.PIPE))
        stack.callback(server.kill)
        host = json.loads(server.stdout.readline())["url"].removeprefix("http://")
        assert status(host) == 401
        assert status(host, Authorization=f"Bearer {token}") == 200
        assert status(host, Authorization=f"Basic {basic}") == 200


@files("documents/app.*")
def test_config_document_gives_same_settings(path, monkeypatch):
    monkeypatch.setenv("SHOP_TILL", "7")
    wanted = json.loads(path.with_name("expected.json").read_text())
    section = None if path.suffix == ".env" else "services.gossip"
    with stored.gossip.Node.load(path, section, bind="127.0.0.1:0") as node:
        assert {name: node.setting(name) for name in wanted} == wanted
