#!/usr/bin/env bash
# Static checks of the sources, each counted as one test. Warnings are errors.
# `run.sh rust` and `run.sh others` each run one half, so that the halves can run in parallel.
#
# TEST_ALL=1, which `make lint` sets, adds the code that only slow tests and benchmarks build (the
# fuzz targets, the protobuf generator and two Go modules), and two more passes over the library.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
unset CARGO_TARGET_DIR CARGO_BUILD_TARGET

passed=0
failed=0
check() {
    local name=$1
    shift
    printf -- '--- %s: %s\n' "$name" "$*"
    if "$@"; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        printf 'FAILED: %s\n' "$name"
    fi
}

finish() {
    printf '%d passed, %d failed, 0 skipped\n' "$passed" "$failed"
    exit $((failed > 0))
}

if [[ ${1:-} != rust ]]; then
    check "width of text" tools/lint/width.py
    check "other languages" tools/lint/linters.py
    check "strict tsc" tools/with-node.sh node bindings/node/build.mjs --check
fi
[[ ${1:-} != others ]] || finish

check rustfmt cargo fmt --all --check
check "rustfmt of the model" cargo fmt --check --manifest-path tests/model/Cargo.toml
check clippy cargo clippy --workspace --locked --all-targets \
    ${TEST_ALL:+--features gossip-generate/proto} -- -D warnings
if [[ ${TEST_ALL:-} ]]; then
    check workflows build/actionlint/bin/actionlint -shellcheck build/venv/bin/shellcheck
    # As dependants build it: without the C interface, which other packages of the workspace enable.
    check "library alone" cargo clippy --locked --package cluster-gossip --lib -- -D warnings
    # With this path set, nothing builds libFuzzer. It need not exist, because clippy links nothing.
    CUSTOM_LIBFUZZER_PATH=/none/libfuzzer.a check "fuzz targets" \
        cargo clippy --locked --manifest-path tests/fuzz/Cargo.toml --target-dir target \
        -- -D warnings
    check "election model" cargo clippy --locked --manifest-path tests/model/Cargo.toml \
        --target-dir build/model/target -- -D warnings
    # Private items too: most of the documentation is for people who work on the library.
    RUSTDOCFLAGS="-D warnings -A rustdoc::private_intra_doc_links" check rustdoc \
        cargo doc --workspace --locked --no-deps --document-private-items
fi
for workspace in . tests/fuzz benches/cluster tests/bindgen; do
    check "unused dependencies" build/venv/bin/cargo-shear --locked "$workspace"
done
check "licenses and sources" tools/lint/deny.sh --offline
finish
