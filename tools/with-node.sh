#!/bin/sh
# Runs a command with Node.js and the repository's npm tools in the PATH: with-node.sh COMMAND...
# tools/setup.sh creates build/node only if the system has no suitable Node.js.
root=$(cd "$(dirname "$0")/.." && pwd)
PATH=$root/build/node/bin:$root/node_modules/.bin:$PATH exec "$@"
