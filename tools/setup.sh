#!/usr/bin/env bash
# Installs tools, or the group of tools that a make target needs: tools/setup.sh NAME...
#
# tools/toolchain/catalog.py lists the names. Most tools go into build/ and need no privileges.
# System packages are installed only as root on Debian; otherwise the error names them.
set -euo pipefail
cd "$(dirname "$0")/.."

if ! python3 -c 'import sys; assert sys.version_info >= (3, 15)' 2>/dev/null; then
    echo "setup: Python 3.15 or later is needed as python3; install it and try again" >&2
    exit 1
fi
PYTHONPATH=tools exec python3 -m toolchain "$@"
