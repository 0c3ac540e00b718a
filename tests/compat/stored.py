"""Makes and reads what users store, and the packets that a node sends first.

As a program, it writes them with the examined tree: stored.py FOLDER
"""

import ctypes
import json
import shutil
import socket
import sys
import tempfile
from pathlib import Path

from checkout import PATIENCE_SECONDS, SCRIPT_PATH, TODAY, binding, run
from lab import Namespace
from support.waiting import until

gossip = binding()
SETTINGS_TEXT = """\
# A settings file with each form of value.
cluster=shop
name=till 7
  tags = role=web,rack=7

profile=wan
zone=eu-west
gossip_interval=1.5s
leave_timeout=300ms
departed_grace=20m
tombstone_grace=2h
max_packet=1200
max_value_size=64KiB
max_state_size=10MB
max_state_size_per_member=1MiB
rumors=off
log_level=info
"""
# An address of the namespace in which the following files are opened.
OWN_ADDRESS = "192.0.2.1"
# Settings files that depend on the defaults. They name the files beside them.
SETTINGS_FILES = {
    "level-1": "cluster=shop\ndefaults=1\nbind=127.0.0.1:4711\nmessage_grace=0ms\n",
    "level-2": "cluster=shop\ndefaults=2\nsecret_file=secret.txt\nprometheus_flat=on\n",
    "plaintext": "cluster=shop\nbind=:4711\ntags=role=seed\n",
    "seeds": f"cluster=shop\nseeds={OWN_ADDRESS}:4711\nleave_timeout=5s\n",
    "keys-file": "cluster=shop\nbind=:4711\nkeys_file=keys.txt\n",
    "empty-secret": "cluster=shop\nbind=127.0.0.1:4711\nsecret=\n",
    "unnamed": "name=till 7\nprofile=local\n",
}
OPEN = """
import json, sys, stored
try:
    with stored.gossip.Node.from_file(sys.argv[1]) as node:
        print(json.dumps({name: node.setting(name) for name in sys.argv[2:]}))
except stored.gossip.BadSettingError as error:
    print(json.dumps(str(error)))
"""
# The test fills in the ports, because the node contacts each listed address.
REGISTRY_TEXT = """\
# A registry file with each form of line.
127.0.0.2:{port}

  127.0.0.3:{range}-{range}  # a port range
127.0.0.1
"""
SECRET = "django-insecure-x$HOME#(a)%AB_C%=$Q1*^@!größe\n"
VALUES = {"text": "héllo", "bool": True, "int": -7, "double": 0.5, "bytes": b"\0\1"}
VALUES.update(json={"a": [1]}, message=gossip.Any("type.googleapis.com/shop.Order", b"\x08\x01"))
SHARED = {**VALUES, "default": 10}


def node(**settings):
    return gossip.Node(bind="127.0.0.1:0", cluster="shop", **settings)


def settings_in_force(text, names):
    with gossip.Node.from_text(f"{text}bind=127.0.0.1:0\n") as opened:
        return {name: opened.setting(name) for name in names}


def names_in(text):
    return [line.partition("=")[0].strip() for line in text.splitlines() if "=" in line]


def open_file(path, names):
    """Opens a settings file as it is. Returns these settings, or the text of the refusal."""
    with Namespace() as host:
        host.run("ip", "address", "add", OWN_ADDRESS, "dev", "lo")
        command = [*host.prefix, sys.executable, "-c", OPEN, path, *names]
        env = TODAY.environment() | SCRIPT_PATH
        return json.loads(run(*command, cwd=path.parent, env=env))


def in_force(name, value):
    """Returns how a configuration reads a value back, or its error. Opens no node."""
    library, config, error = gossip.load(), ctypes.c_uint64(), ctypes.create_string_buffer(512)
    out, size = ctypes.c_void_p(), ctypes.c_size_t()
    assert library.gossip_config_new(ctypes.byref(config)) == 0
    try:
        if library.gossip_config_set(config, name.encode(), value.encode(), error, len(error)):
            return f"error: {error.value.decode()}"
        assert library.gossip_config_get(config, name.encode(), ctypes.byref(out)) == 0
        text = ctypes.string_at(library.gossip_bytes_data(out, ctypes.byref(size)), size.value)
        library.gossip_bytes_free(out)
        return text.decode()
    finally:
        library.gossip_config_free(config)


def allowed_values():
    """Name -> default, bound or choice -> how the library reads it back."""
    found = {}
    for each in gossip.settings():
        texts = each.bounds.split(".." if each.type != "choice" else None)
        texts = [each.default, *(texts if each.type not in ("text", "list") else [])]
        found[each.name] = {text: in_force(each.name, text) for text in texts}
    return found


def example():
    """Returns the snapshot of a value of each type and a journal, and the journal's positions."""
    with node(id="stored", topology_members=0) as writer:
        for key, value in VALUES.items():
            writer.set(key, value)
        positions = [writer.append("journal", text) for text in ("one", "two")]
        return writer.snapshot(), positions


def own_socket(host="127.0.0.1"):
    own = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    own.bind((host, 0))
    own.settimeout(PATIENCE_SECONDS)
    return own


def first_packet(**settings):
    """The request of an observer. Unlike a JOIN, it is answered at the address that sends it."""
    with own_socket() as seed:
        seeds = [f"127.0.0.1:{seed.getsockname()[1]}"]
        with node(id="observer", name="observer", observer=True, seeds=seeds, **settings):
            return seed.recv(65536).hex()


def command(member, *words):
    """Runs the CLI in the cluster of a member."""
    options = ["--address", member.address, "--setting=bind=127.0.0.1:0"]
    return run(TODAY.command, *options, f"--timeout={PATIENCE_SECONDS}", *words)


def write_shared(folder):
    """Writes a shared values file and a backup, with each type, a default and a deletion."""
    with tempfile.TemporaryDirectory() as temporary:
        # The node also creates a lock file beside its file.
        path = Path(temporary, "shared")
        with node(id="stored", shared_file=str(path)) as writer:
            writer.wait_synced(PATIENCE_SECONDS)
            for key, value in {**VALUES, "deleted": 1}.items():
                writer.share(key, value)
            writer.unshare("deleted")
            writer.share_default("default", SHARED["default"])
            command(writer, "backup", folder / "backup.json")
        shutil.copyfile(path, folder / "shared-values.bin")


def derived_key(secret):
    env = {"CLUSTER_GOSSIP_SECRET": secret}
    return run(TODAY.command, "keygen", "--from-secret", env=env).strip()


def write_secret(folder):
    """Writes a secret, its key, and a packet that a node with this secret has encrypted."""
    found = {"secret": SECRET, "key": derived_key(SECRET), "packet": first_packet(secret=SECRET)}
    write_json(folder / "secret.json", found)


def write_secret_file(folder):
    """Writes a secret file, and a packet that a node with this file has encrypted."""
    (folder / "secret.txt").write_text(SECRET, encoding="utf-8")
    packet = first_packet(secret_file=str(folder / "secret.txt"))
    write_json(folder / "secret-file.json", {"packet": packet})


def write_schedule(folder):
    """Writes a shared values file with the record of a schedule that has failed and succeeded."""
    failures = [OSError("the disk is full")]

    def report():
        if failures:
            raise failures.pop()

    def record():
        entry = writer.get_shared("schedule:report")
        return entry.value if entry else {}

    with tempfile.TemporaryDirectory() as temporary:
        path = Path(temporary, "shared")
        with node(id="stored", shared_file=str(path)) as writer:
            writer.schedule("report", "5s", report)
            until("a run succeeds", lambda: record().get("succeeded_ms"))
            writer.wait_saved(PATIENCE_SECONDS)
            write_json(folder / "schedule.json", record())
            shutil.copyfile(path, folder / "schedule.bin")


def write_settings_files(folder):
    expected = {}
    for name, text in SETTINGS_FILES.items():
        path = folder / f"settings-{name}.conf"
        path.write_text(text)
        expected[path.name] = open_file(path, [it for it in names_in(text) if it != "secret"])
    write_json(folder / "settings-files.json", expected)


def write_json(path, content):
    path.write_text(json.dumps(content, indent=1) + "\n")


def write(folder):
    write_shared(folder)
    write_secret(folder)
    write_secret_file(folder)
    write_schedule(folder)
    (folder / "registry.txt").write_text(REGISTRY_TEXT)
    (folder / "token.txt").write_text(run(TODAY.command, "keygen"))
    keys = [gossip.new_key(), gossip.new_key()]
    snapshot, positions = example()
    (folder / "snapshot.bin").write_bytes(snapshot)
    (folder / "settings.conf").write_text(SETTINGS_TEXT)
    (folder / "keys.txt").write_text(
        f"# Keys for tests. They protect nothing.\n{keys[0]}\n\n{keys[1]}\n"
    )
    expected = {
        "settings.conf": settings_in_force(SETTINGS_TEXT, names_in(SETTINGS_TEXT)),
        "allowed values": allowed_values(),
        "positions": positions,
        "plain packet": first_packet(),
        "sealed packets": [first_packet(seal="require", keys=[key]) for key in keys],
    }
    write_json(folder / "expected.json", expected)
    write_settings_files(folder)


if __name__ == "__main__":
    write(Path(sys.argv[1]))
