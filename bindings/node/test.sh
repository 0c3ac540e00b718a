#!/usr/bin/env bash
# Runs the tests of the Node.js binding: test.sh [OPTION OF node --test]...
# TEST_ALL=1 adds the slow tests.
set -euo pipefail
cd "$(dirname "$0")"
# The package would prefer the copy in native/, which only `npm install` updates.
for library in "$PWD"/../../target/release/libcluster_gossip.{so,dylib}; do
    [[ ! -e $library ]] || export CLUSTER_GOSSIP_LIBRARY=${CLUSTER_GOSSIP_LIBRARY:-$library}
done
../../tools/with-node.sh node --test --test-reporter=tap --test-timeout=300000 "$@" tests/*.test.mjs |
    awk '{ print } /^not ok/ { print "FAILED:", $0 } /^# [a-z]+ [0-9]+$/ { n[$2] = $3 }
        END { printf "%d passed, %d failed, %d skipped\n",
            n["pass"], n["fail"] + n["cancelled"], n["skipped"] }'
