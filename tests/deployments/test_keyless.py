"""A client without the key, against every CLI command that opens a port and against each recipe.

Everything runs in a network namespace that has only a loopback interface. The adapters have the
same test in tests/backplanes/test_encryption.py.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import socket
import subprocess
import sys
import textwrap
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest
from lab import Process, isolate
from netns.manifests import DEPLOY, Unit, Workload, compose_service
from support.checkout import ROOT
from support.cli import CLI, run, subcommands
from support.waiting import LIMIT_SECONDS, until

# support.checkout puts the binding on the path.
# isort: split
from cluster_gossip import GossipError, Kind, Node, new_key

pytestmark = pytest.mark.slow

SECRET = "django-insecure-x$HOME#(a)%AB_C%=$Q1*^@!0123456789"
TARGET = "127.0.0.1:4711"
HOSTS = "db1 db2 db3 h1 h2 h3 host1 host2 shop shop1 shop2 shop3 shop-gossip web1 web2 web3"
OFFLINE = {"settings", "state", "keygen", "completions", "man"}
# A new subcommand is tested automatically, and fails until it has its required arguments here.
ARGUMENTS = {
    "append": "log --file - --lines",
    "ban": "nobody --exact-id",
    "drain": "nobody",
    "journal": "log --follow",
    "lead": "job -- cat",
    "leader": "job",
    "listen": "jobs",
    "owners": "key",
    "request": "jobs text",
    "restore": f"{ROOT / 'tests/golden/backup-1.json'} --undo-file {os.devnull}",
    "retire": "nobody --exact-id",
    "send": "jobs --file - --lines",
    "set": "key text",
    "share": "key text",
    "unban": "nobody --exact-id",
    "undrain": "nobody",
    "unshare": "flag",
}


@pytest.fixture(scope="module", autouse=True)
def private_network() -> None:
    isolate()


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as opened:
        yield opened


def start(stack: ExitStack, *arguments: str, **variables: str) -> Process:
    """Starts a command on a terminal, which `top` needs."""
    terminal = os.openpty()
    for descriptor in terminal:
        stack.callback(os.close, descriptor)
    environment = {**os.environ, **variables}
    # Nobody reads the terminal, so a long output would keep a command from exiting.
    output = terminal[1] if "top" in arguments else subprocess.DEVNULL
    streams = {"stdin": terminal[1], "stdout": output, "stderr": None}
    return stack.enter_context(Process([CLI, *arguments], env=environment, **streams))


def keyless_client(stack: ExitStack, address: str, cluster: str = "shop") -> Node:
    """A node that retries so often that it also meets a command that exits at once."""
    retries = {"join_retry": "10ms", "join_retry_max": "10ms"}
    node = Node(cluster=cluster, bind="127.0.0.1:0", seeds=address, **retries)
    return stack.enter_context(closing(node))


def is_admitted(client: Node) -> bool:
    return len(client.members(departed=True)) > 1


def assert_refused(client: Node, address: str) -> None:
    run("-a", address, "-c", client.setting("cluster"), "--timeout=1", "members", status=3)
    assert not is_admitted(client)


@pytest.mark.parametrize("credential", ["secret", "keys_file"])
@pytest.mark.parametrize("command", sorted(set(subcommands()) - OFFLINE))
def test_command_refuses_a_keyless_client_before_and_after_it_joins(
    stack: ExitStack, tmp_path: Path, command: str, credential: str
) -> None:
    (tmp_path / "keys").write_text(new_key())
    value = SECRET if credential == "secret" else str(tmp_path / "keys")
    with socket.socket(type=socket.SOCK_DGRAM) as silent_seed:
        silent_seed.bind(("127.0.0.1", 4700))
        silent_seed.settimeout(LIMIT_SECONDS)
        line = f"-a127.0.0.1:4700 -cshop --timeout=60 -obind={TARGET} -ojoin_retry_max=50ms"
        line += f" {command} {ARGUMENTS.get(command, '')}"
        process = start(stack, *line.split(), **{f"CLUSTER_GOSSIP_{credential.upper()}": value})
        # Some commands first open an observer on another port.
        first = f"127.0.0.1:{silent_seed.recvfrom(2048)[1][1]}"
        client = keyless_client(stack, f"{first},{TARGET}")
        assert_refused(client, first)
    service = Node(cluster="shop", bind="127.0.0.1:4700", seal="require", **{credential: value})
    stack.enter_context(closing(service)).share("flag", "text")

    def has_connected() -> bool:
        has_peer = is_admitted(service) or service.metrics()["observers"] > 0
        return has_peer or process.poll() in (0, 1)

    until("the command has connected", has_connected)
    assert_refused(client, TARGET)


@pytest.mark.parametrize("line", ["agent", "lead job -- cat"])
@pytest.mark.parametrize("seal", ["", "-oseal=accept"])
def test_first_member_with_a_secret_is_closed_unless_seal_opens_it(
    stack: ExitStack, line: str, seal: str
) -> None:
    words = f"-a{TARGET} -cshop -obind={TARGET} {seal} {line}".split()
    start(stack, *words, CLUSTER_GOSSIP_SECRET=SECRET)
    client = keyless_client(stack, TARGET)
    run("-a", TARGET, "-cshop", "members", CLUSTER_GOSSIP_SECRET=SECRET)
    if seal:
        until("the client is admitted", lambda: is_admitted(client))
    else:
        assert_refused(client, TARGET)


def recipes() -> dict[str, str]:
    """The deployment files, and the manual's code blocks that join a member to another host."""
    files = (ROOT / "examples/deploy").rglob("*")
    found = {path.name: path.read_text() for path in files if path.suffix in (".yaml", ".service")}
    pages = ["README.md", "docs/*.md", "docs/reference/deployment.md", "examples/*/README.md"]
    pages += ["bindings/*/*.md", "bindings/*/*/README.md"]
    for page in sorted(path for pattern in pages for path in ROOT.glob(pattern)):
        text = page.read_text(encoding="utf-8")
        for block in re.finditer(r"(?m)^```(?s:.*?)^```|(^    .*\n)+", text):
            line = text.count("\n", 0, block.start()) + 1
            # An excerpt of a deployment file may omit its encryption.
            if " from=" not in block[0].partition("\n")[0]:
                found[f"{page.relative_to(ROOT)}:{line}"] = block[0]
    hosts = r"(db1|web1|h1|host1|shop|lan\+|10\.)"
    joins = rf"(?i)(?<!-)(seeds|registry)(, value| = new)?\W+{hosts}|-a {hosts}.* (lead|agent)\b"
    return {name: text for name, text in found.items() if re.search(joins, text)}


RECIPES = recipes()
COMPILED = [
    name for name, text in RECIPES.items() if re.match("```(cpp|csharp|json|go|rust)", text)
]


def shell(stack: ExitStack, folder: Path, script: str) -> Process:
    """Runs a script for which the recipes' host names resolve to this namespace."""
    (folder / "hosts").write_text(f"127.0.0.1 localhost {HOSTS}\n")
    path = os.pathsep.join([str(Path(CLI).parent), os.environ["PATH"]])
    process = Process(
        ["unshare", "--mount", "sh", "-ec", f"mount --bind hosts /etc/hosts\n{script}"],
        cwd=folder,
        env={**os.environ, "PATH": path, "SECRET_KEY": SECRET, "HOSTNAME": "web1"},
        stdin=subprocess.DEVNULL,
        stdout=None,
    )
    return stack.enter_context(process)


def deployment_script(name: str, folder: Path) -> str:
    """Starts a deployment file's program with its variables, and with its volumes in `folder`."""
    if name == "compose.yaml":
        program = compose_service()[2]
    else:
        program = Unit("shop1").program if name == "shop.service" else Workload(name).program("a")
    (folder / "secret").write_text(f"{SECRET}\n")
    variables = [
        f"{variable}={Path(value).name if variable.endswith('_FILE') else value}"
        for variable, value in program.environment.items()
    ]
    is_service = program.script in program.command
    command = [sys.executable, str(DEPLOY / "shop.py")] if is_service else program.command
    return shlex.join(["exec", "env", *variables, *command])


def recipe_script(name: str, folder: Path) -> str:
    """Starts a member from a recipe. An agent stands in for the program of a settings block."""
    if ":" not in name:
        return deployment_script(name, folder)
    text = textwrap.dedent(re.sub(r"(?m)^```.*", "", RECIPES[name])).strip()
    agent = "exec cluster-gossip -obind=:4711 agent"
    if text.startswith("export"):
        return f"{text}\n{agent}"
    if "Node" in text:
        imports = "import os, signal, sys\nfrom cluster_gossip import Node"
        code = f"{imports}\nnode = {text}\nsignal.pause()"
        script = shlex.join(["exec", sys.executable, "-c", code, "a"])
    elif RECIPES[name].startswith("```yaml"):
        script = f"{agent} --load recipe --format yaml --section gossip"
    else:
        script = f"{agent} --config recipe"
    (folder / "recipe").write_text(text.replace("YOUR-SECRET", SECRET))
    # The variable alone would encrypt any recipe, so only those that ask for it get it.
    if "CLUSTER_GOSSIP_SECRET" in text or 'seal="require"' in text:
        return f'export CLUSTER_GOSSIP_SECRET="$SECRET_KEY"\n{script}'
    return script


def assert_needs_secret(stack: ExitStack, cluster: str, address: str) -> None:
    client = keyless_client(stack, address, cluster)
    run("-a", address, "-c", cluster, "--timeout=60", "members", CLUSTER_GOSSIP_SECRET=SECRET)
    assert_refused(client, address)


@pytest.mark.parametrize("name", [name for name in RECIPES if name not in COMPILED])
def test_running_recipe_admits_only_clients_with_the_key(
    stack: ExitStack, tmp_path: Path, name: str
) -> None:
    shell(stack, tmp_path, recipe_script(name, tmp_path))
    cluster = re.search(r"(?i)cluster(?:, value)? ?[=:] ?(\w+)", RECIPES[name])
    assert_needs_secret(stack, cluster[1] if cluster else "default", TARGET)


LEAD_PAGE = (ROOT / "docs/lead.md").read_text(encoding="utf-8")


@pytest.mark.parametrize("line", sorted(set(re.findall("cluster-gossip --config .*", LEAD_PAGE))))
def test_lead_recipe_runs_its_program_in_an_encrypted_cluster(
    stack: ExitStack, tmp_path: Path, line: str
) -> None:
    (name,) = [name for name in RECIPES if name.startswith("docs/lead.md")]
    agent = recipe_script(name, tmp_path)
    if "bind=" not in line:
        shell(stack, tmp_path, agent)
    for program in tmp_path / "scheduler", tmp_path / "backup.sh":
        program.write_text("#!/bin/sh\ntouch started\nexec sleep 300\n")
        program.chmod(0o755)
    shell(stack, tmp_path, f'PATH="$PWD:$PATH"\nexec {line.replace("/etc/jobs.conf", "recipe")}')
    until("the program runs", (tmp_path / "started").exists)
    members = run("-a", TARGET, "-cjobs", "--json", "members", CLUSTER_GOSSIP_SECRET=SECRET)
    for member in json.loads(members.stdout):
        assert_needs_secret(stack, "jobs", member["address"])


def test_socket_io_recipe_delivers_only_with_the_secret(stack: ExitStack, tmp_path: Path) -> None:
    page = (ROOT / "docs/backplanes.md").read_text(encoding="utf-8")
    server, job = re.findall(r"(?s)```js\n(.*?)```", page)[:2]
    client = """
        const { writeFileSync } = await import("node:fs");
        io.on("connection", (socket) => (socket.join("lobby"), writeFileSync("joined", "")));
        const client = (await import("socket.io-client")).io("http://127.0.0.1:3000");
        client.on("news", ({ title }) => writeFileSync(title, ""));
    """
    (tmp_path / "server.mjs").write_text(server + client)
    (tmp_path / "job.mjs").write_text(server.partition("const io")[0] + job)
    modules = tmp_path / "node_modules"
    modules.mkdir()
    (modules / "cluster-gossip").symlink_to(ROOT)
    for package in "socket.io", "socket.io-client":
        (modules / package).symlink_to(ROOT / "node_modules" / package)
    shell(stack, tmp_path, "exec node server.mjs")
    until("the client has joined", (tmp_path / "joined").exists)
    mistakes = ["unset SECRET_KEY", *2 * ['SECRET_KEY="old-$SECRET_KEY"']]
    jobs = [shell(stack, tmp_path, f"{mistake}\nexec node job.mjs") for mistake in mistakes]
    assert [each.wait(LIMIT_SECONDS) for each in jobs] == [1, 1, 1]
    assert not (tmp_path / "Hello").exists()
    assert shell(stack, tmp_path, "exec node job.mjs").wait(LIMIT_SECONDS) == 0
    until("the event arrives", (tmp_path / "Hello").exists)


def test_node_service_is_encrypted_by_its_variables(stack: ExitStack, tmp_path: Path) -> None:
    page = "bindings/node/README.md"
    (exports,) = [text for name, text in RECIPES.items() if name.startswith(page)]
    text = (ROOT / page).read_text(encoding="utf-8")
    (service,) = re.findall(r"(?s)```js file=service.mjs\n(.*?)```", text)
    (tmp_path / "service.mjs").write_text(service)
    (tmp_path / "node_modules").mkdir()
    (tmp_path / "node_modules/cluster-gossip").symlink_to(ROOT)
    shell(stack, tmp_path, f"{exports}\nexec node service.mjs")
    assert_needs_secret(stack, "shop", TARGET)


@pytest.mark.parametrize("name", COMPILED)
def test_encryption_settings_of_a_recipe_refuse_a_keyless_client(
    stack: ExitStack, tmp_path: Path, name: str
) -> None:
    """These recipes need a compiler, so only their encryption settings are applied to a node."""
    (tmp_path / "keys").write_text(new_key())
    text = re.sub(r"(?m)(^|\s)(#|//) .*", "", RECIPES[name].lower())
    settings = {}
    if re.search(r'secret"? ?[=:] ?[^ {]|\.secret\(', text):
        settings["secret"] = SECRET
    if re.search(r"keys[-_]?file", text):
        settings["keys_file"] = str(tmp_path / "keys")
    if seal := re.search(r"seal(?:, value)?\W+(off|accept|require)", text):
        settings["seal"] = seal[1]
    # Such a recipe does not start until its environment provides a secret.
    if settings == {"seal": "require"}:
        settings["secret"] = SECRET
    # Nor does a recipe whose only setting for several hosts is `seeds`.
    if not settings and 'builder.AddClusterGossip("' in (ROOT / name.split(":")[0]).read_text():
        with pytest.raises(GossipError, match="secret"):
            Node(cluster="shop", seeds="lan+4710")
        settings = {"secret": SECRET}
    stack.enter_context(closing(Node(cluster="shop", bind=TARGET, **settings)))
    assert_refused(keyless_client(stack, TARGET), TARGET)


def test_programs_without_a_cluster_name_or_bind_are_refused(stack: ExitStack) -> None:
    """Two unrelated programs would otherwise meet on the default ports."""
    program = [sys.executable, "-c", "import cluster_gossip; cluster_gossip.Node()"]
    for process in [stack.enter_context(Process(program)) for _ in range(2)]:
        assert process.finish() == 1
        assert "needs a cluster name" in process.log()


@pytest.mark.parametrize("settings", [{"bind": ":0"}, {"cluster": "shop", "seeds": "lan+4710"}])
def test_plaintext_on_a_network_is_refused_unless_it_is_chosen(settings: dict[str, str]) -> None:
    with pytest.raises(GossipError, match="needs encryption"):
        Node(**settings)
    Node(**settings, seal="off").close()


def accepting(**settings: object) -> Node:
    """A node on all addresses that is halfway through the migration to encryption."""
    return Node(**{"bind": ":0", "secret": SECRET, "seal": "accept", **settings})


def test_accepted_plaintext_on_a_network_is_announced_once(stack: ExitStack) -> None:
    quiet = [accepting(bind="127.0.0.1:0"), Node(bind=":0", seal="off"), accepting(seal="require")]
    exposed = accepting()
    nodes = [stack.enter_context(node) for node in (*quiet, exposed)]
    warnings: list[str] = []
    for node in nodes:
        node.on_change(lambda warning: warnings.append(warning.text), kinds=Kind.WARNING)
    until("the notice is published", lambda: exposed.get("cluster:warnings"))
    time.sleep(2)  # Lets a wrong or repeated warning appear.
    assert sum("accepts plaintext at" in text for text in warnings) == 1
    assert not any(node.get("cluster:warnings") for node in quiet)
    exposed.reconfigure(seal="require")
    until("the notice is withdrawn", lambda: not exposed.get("cluster:warnings"))


def test_plaintext_is_announced_on_stderr_without_a_log_reader(
    stack: ExitStack, capfd: pytest.CaptureFixture[str]
) -> None:
    waiting = accepting(seeds="127.0.0.1:4700", bootstrap_timeout=0)
    forwarding = accepting()
    forwarding.on_change(lambda _: None, kinds=Kind.WARNING)
    quiet = [waiting, forwarding, accepting(log_level="error"), Node(bind=":0", seal="off")]
    exposed = accepting(bind=":4799")
    for node in (*quiet, exposed):
        stack.enter_context(closing(node))
    until("the notice is published", lambda: exposed.get("cluster:warnings"))
    time.sleep(2)  # Lets a wrong or repeated warning appear.
    (line,) = capfd.readouterr().err.splitlines()
    assert re.search(r"accepts plaintext at \S+:4799", line)
