#!/usr/bin/env bash
# Installs tools, or the group of tools that a make target needs: tools/setup.sh NAME...
#
# tools/toolchain/catalog.py lists the names. Most tools go into build/ and need no privileges.
# System packages are installed only as root on Debian; otherwise the error names them.
set -euo pipefail
cd "$(dirname "$0")/.."

has_python() { python3 -c 'import sys; assert sys.version_info >= (3, 9)' 2>/dev/null; }
if ! has_python && ((EUID == 0)) && command -v apt-get >/dev/null; then
    echo "setup: installing python3"
    apt-get -qq update
    DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends python3 >/dev/null
fi
if ! has_python; then
    echo "setup: Python 3.9 or later is needed as python3; install it and try again" >&2
    exit 1
fi
PYTHONPATH=tools exec python3 -m toolchain "$@"
