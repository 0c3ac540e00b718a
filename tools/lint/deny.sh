#!/usr/bin/env bash
# Checks all dependencies against deny.toml: tools/lint/deny.sh [--offline]
#
# Bans, licenses and sources always run. Advisories need the RustSec database, which each run
# fetches. If that fails, the script prints a notice, and fails only if ADVISORIES=required.
# --offline skips advisories.
set -euo pipefail
cd "$(dirname "$0")/../.."
deny=build/venv-cargo/bin/cargo-deny
log=build/deny-fetch.log

# deny.toml has exceptions that only the command needs.
$deny --locked check --hide-inclusion-graph \
    -A unused-wrapper -A unmatched-skip -A license-exception-not-encountered \
    bans licenses sources
$deny --locked --manifest-path cli/Cargo.toml check --hide-inclusion-graph bans licenses sources
# The packages in tools/ are not published, so only the origin of their dependencies matters.
with_tools=(--locked --workspace --exclude cluster-gossip-cli)
$deny "${with_tools[@]}" check --hide-inclusion-graph sources
[[ ${1:-} != --offline ]] || exit 0

if $deny fetch db >"$log" 2>&1; then
    $deny "${with_tools[@]}" check --hide-inclusion-graph --disable-fetch advisories
elif [[ ${ADVISORIES:-} == required ]]; then
    tail -n 5 "$log" >&2
    echo "advisories FAILED: their database could not be fetched" >&2
    exit 1
else
    echo "advisories not checked: their database could not be fetched (see $log)"
fi
