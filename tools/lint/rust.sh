#!/usr/bin/env bash
# Checks the formatting and lints of the Rust sources. Warnings are errors.
#
# TEST_ALL=1 adds the code that only slow tests build, the library on its own, and rustdoc.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
unset CARGO_TARGET_DIR CARGO_BUILD_TARGET

status=0
check() {
    echo "--- $*"
    "$@" || { status=1 && echo "FAILED: $*"; }
}

check cargo fmt --all --check
check cargo fmt --check --manifest-path tests/model/Cargo.toml
check cargo clippy --workspace --locked --all-targets -- -D warnings
[[ ${TEST_ALL:-} ]] || exit "$status"

check cargo clippy --locked --package gossip-generate --features proto -- -D warnings
# As dependents build it: without the C API, which other packages of the workspace enable.
check cargo clippy --locked --package cluster-gossip --lib -- -D warnings
# With this path set, nothing builds libFuzzer. It need not exist, because clippy links nothing.
CUSTOM_LIBFUZZER_PATH=/none/libfuzzer.a \
    check cargo clippy --locked --manifest-path tests/fuzz/Cargo.toml --target-dir target \
    -- -D warnings
check cargo clippy --locked --manifest-path tests/model/Cargo.toml \
    --target-dir build/model/target -- -D warnings
# Private items too: most of the documentation is for people who work on the library.
RUSTDOCFLAGS="-D warnings -A rustdoc::private_intra_doc_links" \
    check cargo doc --workspace --locked --no-deps --document-private-items
exit "$status"
