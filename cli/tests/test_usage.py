"""The CLI's help, completion, settings, lists and backup warnings."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.cli import run, subcommands
from support.waiting import LIMIT_SECONDS

# support.cli puts the binding on the path.
# isort: split
from cluster_gossip import Node

SECRET = "django-insecure-x$HOME#(a)%AB_C%=$Q1*^@!0123456789"


@pytest.fixture
def node() -> Iterator[Node]:
    with Node(bind="127.0.0.1:0", id="web") as opened:
        opened.wait_synced(LIMIT_SECONDS)
        yield opened


def source(path: Path, text: str) -> str:
    """Writes a file, and returns the option that reads it."""
    path.write_text(text)
    return f"--config={path}" if path.suffix == ".conf" else f"--load={path}"


def derive(*options: str, **variables: str) -> str:
    return run("keygen", "--from-secret", *options, **variables).stdout.strip()


@pytest.mark.parametrize("flag", ["-h", "--help", "help"])
def test_help_puts_every_command_in_one_group(flag: str) -> None:
    text = run(flag).stdout
    assert sorted(re.findall(r"(?m)^  (\w+)  ", text)) == sorted([*subcommands(), "help"])
    assert "`share` is the durable write" in text


@pytest.mark.parametrize(
    ("line", "expected"),
    [("memb", "members"), ("restore --pru", "--prune"), ("-a db1 get --sha", "--shared")],
)
def test_bash_completes_commands_and_their_options(line: str, expected: str) -> None:
    script = f"""{run("completions", "bash").stdout}
        COMP_WORDS=(cluster-gossip {line})
        COMP_CWORD={len(line.split())}
        [[ $(complete -p cluster-gossip) =~ -F\\ ([^ ]+) ]]
        "${{BASH_REMATCH[1]}}" cluster-gossip "${{COMP_WORDS[-1]}}" "${{COMP_WORDS[-2]}}"
        echo "${{COMPREPLY[*]}}"
    """
    assert subprocess.check_output(["bash"], input=script, text=True).strip() == expected


def test_derived_key_matches_the_published_vector() -> None:
    key = derive(CLUSTER_GOSSIP_SECRET="0123456789abcdef0123456789abcdef")
    assert key == "P4AsXiwob65e3pH8HCuPwj31NcBBYFqA2i0n3b+EwbU="


@pytest.mark.parametrize("secret", [SECRET, f'"${{HOME}} # {SECRET}"'])
def test_secret_variable_is_literal(secret: str) -> None:
    assert derive(CLUSTER_GOSSIP_SECRET=secret + "\n") == derive(f"-osecret={secret}")


FORMS = {
    "a.conf": "secret = {}",
    "b.conf": 'secret = "{}" # a comment',
    "a.env": "CLUSTER_GOSSIP_SECRET={}",
    "a.yaml": 'secret: "{}"',
    "a.toml": 'secret = "{}"',
}


@pytest.mark.parametrize("name", FORMS)
def test_every_file_gives_the_same_key_and_refuses_a_placeholder(tmp_path: Path, name: str) -> None:
    for value in SECRET, "${APP_SECRET}", "$APP_SECRET":
        option = source(tmp_path / name, FORMS[name].format(value))
        assert derive(option, APP_SECRET=SECRET) == derive(f"-osecret={SECRET}")
    for value in "$(cat /run/secrets/the_secret_of_the_shop)", SECRET + "${HOME}":
        option = source(tmp_path / name, FORMS[name].format(value))
        error = run("settings", "--effective", option, status=2).stderr
        assert "placeholder" in error and value[6:20] not in error


def test_script_that_keeps_its_key_in_the_secret_variable_still_connects() -> None:
    key = run("keygen").stdout.strip()
    with Node(cluster="shop", bind="127.0.0.1:0", keys=key, seal="require") as member:
        options = ["-a", member.address, "-cshop", f"-okeys={key}"]
        run(*options, "share", "sale", "spring", CLUSTER_GOSSIP_SECRET=key)
        assert member.id[:8] in run(*options, "members", CLUSTER_GOSSIP_SECRET=key).stdout


def test_short_secret_variable_is_an_error_that_hides_the_value(node: Node) -> None:
    done = run("-a", node.address, "members", status=2, CLUSTER_GOSSIP_SECRET="shop-keys")
    assert "needs at least 32" in done.stderr and "shop-keys" not in done.stderr


@pytest.mark.parametrize(
    "text", ["tags = a=1 secret=no", "[tags]\na=1\nsecret=no", "secret:\n  tags: a=1,secret=no"]
)
def test_secret_remains_a_valid_tag_and_section(tmp_path: Path, text: str) -> None:
    done = run("settings", "tags", "--effective", "--json", source(tmp_path / "a.conf", text))
    assert json.loads(done.stdout)[0]["value"] == "a=1,secret=no"


def test_effective_settings_name_their_sources(tmp_path: Path) -> None:
    config = source(tmp_path / "a.conf", "id=a\nname=a\nzone=a\ncluster=a")
    load = source(tmp_path / "b.yaml", f'name: b\nzone: b\nsecret: "{SECRET}"')
    done = run("settings", "--effective", "--json", config, load, "-cd", CLUSTER_GOSSIP_ZONE="c")
    rows = [row for row in json.loads(done.stdout) if row["source"] != "default"]
    assert {row["name"]: [row["value"], Path(row["source"]).name] for row in rows} == {
        "id": ["a", "a.conf"],
        "name": ["b", "b.yaml"],
        "zone": ["c", "environment"],
        "cluster": ["d", "command line"],
        "secret": ["(secret)", "b.yaml"],
        "seal": ["require", "implied"],
    }
    assert done.stderr == ""


def test_invalid_settings_are_reported(tmp_path: Path) -> None:
    missing = tmp_path / "missing.yaml"
    for option in f"--load={missing}", f"--keys-file={missing}", "-ojoin_retry=10s":
        run("settings", "--effective", option, status=2)
    assert "cannot read" in run("settings", f"--load={missing}").stderr


@pytest.mark.parametrize(
    ("name", "text", "advice"),
    [
        ("a.yaml", "id: $HOSTNAME", "write ${HOSTNAME}"),
        ("a.toml", 'tags = {env = "shop-$APP_ENV"}', "write ${APP_ENV}"),
        ("a.yaml", "tags: role=web zone=eu", "role=web,zone=eu"),
        ("a.env", "CLUSTER_GOSSIP_CLUSTER=shop DEBUG=1", "one NAME=value per line"),
        ("a.env", "DEBUG=1 CLUSTER_GOSSIP_CLUSTER=shop", "one NAME=value per line"),
        ("a.env", "export CLUSTER_GOSSIP_CLUSTER=shop;", "final ;"),
        ("a.conf", f"[tags]\nsecret = {'x' * 32}", "encrypts nothing"),
        ("a.yaml", "name: ${HOSTNAME} $5\ntags: {motto: a b=c}", ""),
        ("a.yaml", "tags: role=web, motto=a b", ""),
        ("a.env", 'OPTIONS=a b=c;\nCLUSTER_GOSSIP_NAME="a b=c;"', ""),
    ],
)
def test_likely_misreads_warn(tmp_path: Path, name: str, text: str, advice: str) -> None:
    warnings = run("settings", "--effective", source(tmp_path / name, text)).stderr
    assert advice in warnings if advice else warnings == ""


def test_elections_and_bans_are_listed(node: Node) -> None:
    for command in "elections", "bans":
        assert run("-a", node.address, command, "--json", status=1).stdout == "[]\n"
    node.ban("batch", reason="disk full")
    assert re.search(r"batch .*web.* when lifted  disk", run("-a", node.address, "bans").stdout)
    with node.leading("cron", lease=0.5):
        assert re.search(r"cron .*web.* \d+ +1 ", run("-a", node.address, "elections").stdout)


def test_backup_keeps_a_copy_if_most_values_are_gone(node: Node, tmp_path: Path) -> None:
    file = tmp_path / "shop.json"
    backup = ["-a", node.address, "backup", "--stale", "--json", file]
    for key in "abcd":
        node.share(key, 1)
    run(*backup)
    node.unshare("d")
    assert run(*backup).stderr == ""
    complete = file.read_text()
    for key in "abc":
        node.unshare(key)
    node.share("new", 1)
    done = run(*backup)
    assert "lacks 3 of the 3 values" in done.stderr
    run(*backup)
    assert Path(json.loads(done.stdout)["kept"]).read_text() == complete
    assert '"new"' in file.read_text() and len(list(tmp_path.iterdir())) == 2


def test_pruning_every_value_warns(node: Node, tmp_path: Path) -> None:
    def warns(name: str) -> bool:
        done = run("-a", node.address, "restore", "--prune", "--dry-run", tmp_path / name)
        return "deletes every existing shared value" in done.stderr

    run("-a", node.address, "backup", "--stale", tmp_path / "empty")
    node.share("old", 1)
    run("-a", node.address, "backup", "--stale", tmp_path / "old")
    node.share("new", 1)
    assert warns("empty") and not warns("old")
    node.unshare("old")
    assert warns("old")
