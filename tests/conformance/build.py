"""Builds the peers and guests of all languages, so that suites can run side by side and share them.

Tests build what they need themselves, unless HOSTS_BUILT is set.
"""

import os
import shlex
import subprocess

from driver import BUILD, PEERS, SLOW_PEERS
from situations import LANGUAGES
from support.checkout import IS_BUILT, ROOT

left_out = [] if os.environ.get("TEST_ALL") else SLOW_PEERS
commands = [build for language, (build, _) in PEERS.items() if language not in left_out]
commands += [program.build for program in LANGUAGES.values()]
# The runner's `cargo test` has built the Rust programs, and a second cargo would wait for its lock.
commands = [command for command in commands if not (IS_BUILT and command.startswith("cargo "))]
BUILD.mkdir(parents=True, exist_ok=True)
for command in commands:
    print(command, flush=True)
    subprocess.run(shlex.split(command), cwd=ROOT, check=True)
