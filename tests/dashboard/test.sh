#!/usr/bin/env bash
# Runs the dashboard's tests in Chromium: test.sh [OPTION OF node --test]...
# UI_FROM_SOURCE=1 loads cli/src/commands/serve/ui from disk, so that a change there needs no
# rebuild. SCREENSHOTS=DIRECTORY saves the pages of the outage drills. DASHBOARD_CLI=PATH tests
# another build of the CLI.
set -euo pipefail
cd "$(dirname "$0")"
../../tools/with-node.sh node --test --test-reporter=tap --test-timeout=900000 "$@" ./*.test.mjs |
    awk '{ print } /^not ok/ { print "FAILED:", $0 } /^# [a-z]+ [0-9]+$/ { n[$2] = $3 }
        END { printf "%d passed, %d failed, %d skipped\n",
            n["pass"], n["fail"] + n["cancelled"], n["skipped"] }'
