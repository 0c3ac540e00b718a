"""The paths of this checkout and of its build.

Importing this module makes the Python binding, the library and Node.js available, both to the test
and to the processes that it starts.
"""

import os
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RELEASE = ROOT / "target" / "release"
# The Rust test programs use the build of `cargo test`, which checks the library's assertions.
EXAMPLES = ROOT / "target" / "debug" / "examples"
BINDING = str(ROOT / "bindings" / "python" / "src")
# The compiler and linker options for C and C++ programs.
INCLUDE = f"-Wall -Wextra -Werror -I{ROOT}/include -I{ROOT}/bindings/cpp"
LINK = f"-L{RELEASE} -lcluster_gossip -pthread -Wl,-rpath,{RELEASE}"
# tools/test.py has built the test programs. A rebuild would replace programs that other suites run.
IS_BUILT = bool(os.environ.get("HOSTS_BUILT"))

os.environ.setdefault("CLUSTER_GOSSIP_LIBRARY", str(RELEASE / "libcluster_gossip.so.1"))
os.environ["PYTHONPATH"] = BINDING
sys.path.append(BINDING)
# tools/setup.sh installs Node.js there if the system has no suitable version.
os.environ["PATH"] = f"{ROOT}/build/node/bin{os.pathsep}{os.environ['PATH']}"
