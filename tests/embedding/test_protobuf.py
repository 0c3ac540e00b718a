"""Messages and Any reach every language, in either form, and also from and to a released member.

Each member writes a Duration under the key "message", and packed into an Any under "any". It prints
the sum of all members' seconds for both keys, read as Duration and as Any.
"""

import contextlib
import os
import re
import subprocess
from pathlib import Path

import checkout
import pytest
from lab import Process
from support.checkout import ROOT
from support.ports import free_ports
from support.waiting import LIMIT_SECONDS, until_equal

pytestmark = pytest.mark.slow

PROGRAMS = Path(__file__).with_name("programs") / "protobuf"


def test_every_member_reads_all_members_in_both_forms(tmp_path):
    if reason := checkout.missing_history():
        pytest.skip(reason)
    release = checkout.build()
    go = [ROOT / "bindings/go/repo-go", "build", "-C", PROGRAMS, "-o", tmp_path / "member", "."]
    subprocess.run(go, check=True)
    subprocess.run([ROOT / "bindings/csharp/build.sh", "protoactor"], check=True)
    python = [ROOT / "build/venv-embedding/bin/python", PROGRAMS / "member.py"]
    released = {
        "PYTHONPATH": str(release.root / "bindings/python/src"),
        "CLUSTER_GOSSIP_LIBRARY": str(release.library),
    }
    csharp = [ROOT / "tools/dotnet.sh", ROOT / "build/csharp/protobuf-member.exe"]
    members = {
        "python": (python, {}),
        "go": ([tmp_path / "member"], {}),
        "csharp": (csharp, {}),
        "released": (python, released),
    }
    # Both Python members write 1 s, and the others 2 s and 4 s.
    port = free_ports()
    with contextlib.ExitStack() as stack:
        for name, (command, env) in members.items():
            env["CLUSTER_GOSSIP_ID"] = name
            env["CLUSTER_GOSSIP_BIND"] = f"127.0.0.1:{port}-{port + 9}"
            output = tmp_path / name
            output.write_text("")
            stack.enter_context(Process(command, name, env=os.environ | env, stdout=output))
        for name in members:

            def last_line(name=name):
                return (tmp_path / name).read_text().splitlines()[-1:]

            until_equal(f"the sums of {name}", last_line, ["8 8 8 8"])


def test_program_of_the_python_guide_prints_both_messages():
    guide = (ROOT / "bindings/python/README.md").read_text(encoding="utf-8")
    (program,) = re.findall(r"(?s)```python file=latency.py\n(.*?)```", guide)
    env = os.environ | {"CLUSTER_GOSSIP_ID": "a", "CLUSTER_GOSSIP_BIND": "127.0.0.1:0"}
    command = [ROOT / "build/venv-embedding/bin/python", "-c", program]
    output = subprocess.check_output(command, env=env, text=True, timeout=LIMIT_SECONDS)
    assert output == "a answers in 2 s\nthe timeout is 30 s\n"
