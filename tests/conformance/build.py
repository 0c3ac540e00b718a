"""Builds the peers and guests of all languages, so that suites can run side by side and share them.

Tests build what they need themselves, unless HOSTS_BUILT is set.
"""

import os
import shlex
import subprocess

from driver import BUILD, PEERS, SLOW_PEERS
from situations import LANGUAGES
from support.checkout import ROOT

left_out = [] if os.environ.get("TEST_ALL") else SLOW_PEERS
examples = "--examples" if os.environ.get("TEST_ALL") else "--example peer --example guest"
commands = [f"cargo build --release --locked --quiet {examples}"]
commands += [build for language, (build, _) in PEERS.items() if language not in left_out]
commands += [program.build for program in LANGUAGES.values()]
BUILD.mkdir(parents=True, exist_ok=True)
for command in commands:
    print(command, flush=True)
    subprocess.run(shlex.split(command), cwd=ROOT, check=True)
