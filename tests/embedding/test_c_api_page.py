"""The programs of docs/c-api.md and of the header run, and their declarations are the header's."""

import os
import re
import shlex
import signal
import subprocess

import pytest
from lab import Process
from manual.terminals import Page
from support.checkout import RELEASE, ROOT
from support.ports import free_ports
from support.waiting import LIMIT_SECONDS, until

pytestmark = pytest.mark.slow

HEADER = (ROOT / "include/cluster_gossip.h").read_text()
# Stands in for an installed library.
INSTALLED = os.environ | {
    "PATH": f"{ROOT}/build/luajit/bin:{os.environ['PATH']}",
    "CPATH": str(ROOT / "include"),
    "LIBRARY_PATH": str(RELEASE),
    "LD_LIBRARY_PATH": str(RELEASE),
}


def declarations(code):
    code = re.sub(r"(?s)/\*.*?\*/|//[^\n]*", "", code)
    found = re.findall(r"(?m)^#define \w+ \S+|^\w[^;{\n(]*\([^;]*;", code)
    return {" ".join(each.split()) for each in found}


@pytest.mark.parametrize("block", ["calls", "leader", "services", "once"])
def test_page_shows_the_declarations_of_the_header(block):
    code = Page(ROOT / "docs/c-api.md", 4711).blocks[block]
    shown = declarations(code)
    assert len(shown) >= code.count(");") + code.count("#define")
    assert shown - declarations(HEADER) == set()


def test_lua_services_see_each_other_and_the_flag_of_the_dlopen_program(tmp_path):
    page = Page(ROOT / "docs/c-api.md", free_ports())
    for name in page.files:
        (tmp_path / name).write_text(page.blocks[name])

    def start(name):
        command = shlex.split(page.blocks["lua"].replace("10.0.0.1", name))
        command = ["env", "--default-signal", *command]
        (tmp_path / name).write_text("")
        return Process(command, name, cwd=tmp_path, env=INSTALLED, stdout=tmp_path / name)

    def prints(name, text):
        until(f"{name} prints {text!r}", lambda: text in (tmp_path / name).read_text())

    with start("a") as first, start("b") as second:
        prints("a", "http://b:8080")
        prints("b", "http://a:8080")
        prints("a", "checkout is off")
        subprocess.run(
            ["sh", "-ec", page.blocks["dlopen"]], cwd=tmp_path, env=INSTALLED, check=True
        )
        prints("a", "checkout is on")
        assert second.stop(signal.SIGINT) == 0
        prints("a", "is gone")
        assert first.stop(signal.SIGINT) == 0
    with start("c"):
        prints("c", "checkout is on")


def test_program_of_the_header_prints_the_greetings_of_its_copies(tmp_path):
    code = re.search(r"(?ms)^ \*     #include <cluster.*?(?=^ \* Most programs)", HEADER)[0]
    port = free_ports()
    ports = rf"cluster=hello\nbind=127.0.0.1:{port}-{port + 9}"
    code = re.sub(r"(?m)^ \*", "", code).replace("cluster=hello", ports)
    assert ports in code
    (tmp_path / "hello.c").write_text(code)
    build = "cc -std=c23 -Wall -Wextra -Werror hello.c -lcluster_gossip -o hello"
    subprocess.run(build.split(), cwd=tmp_path, env=INSTALLED, check=True)

    def start(name):
        with (tmp_path / name).open("w") as output:
            command = ["stdbuf", "-oL", tmp_path / "hello"]
            return subprocess.Popen(command, env=INSTALLED, stdin=subprocess.PIPE, stdout=output)

    with start("a") as first, start("b") as second:
        until("both greet", lambda: (tmp_path / "a").read_text().count(" says hello\n") == 2)
        for program in (first, second):
            program.communicate(b"\n", timeout=LIMIT_SECONDS)
            assert program.returncode == 0
