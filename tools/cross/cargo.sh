#!/bin/sh
# Runs cargo for another platform: cargo.sh TARGET SUBCOMMAND ARGUMENT...
#
# If your toolchain lacks the target, this uses the toolchain that tools/setup.sh has installed.
set -eu
target=$1
subcommand=$2
shift 2
# cargo-zigbuild takes a glibc version after the target.
has_target() { [ -d "$(rustc --print target-libdir --target "${target%%.*}")" ]; }
if ! has_target; then
    PATH=$(cd "$(dirname "$0")/../.." && pwd)/build/rust-cross/bin:$PATH
fi
if ! has_target; then
    # conda-forge has only the source of the standard library for MinGW.
    export RUSTC_BOOTSTRAP=1
    set -- -Zbuild-std=std,panic_unwind "$@"
fi
exec cargo "$subcommand" --target "$target" "$@"
