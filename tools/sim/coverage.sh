#!/usr/bin/env bash
# Measures which lines of engine and store the simulator's tests run. Prints a table by file.
#
# SIM_SEEDS (16): number of seeds of each adversarial test.
# Needs llvm-cov and llvm-profdata of rustc's LLVM version: `rustup component add llvm-tools`, or
# the package of a distribution (Debian: llvm-22).
set -euo pipefail
cd "$(dirname "$0")/../.."
unset CARGO_TARGET_DIR CARGO_BUILD_TARGET RUSTFLAGS

version=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
tool() {
    local path
    for path in "$(rustc --print sysroot)"/lib/rustlib/*/bin/"$1" \
        "$(command -v "$1-$version" || true)" "/usr/lib/llvm-$version/bin/$1"; do
        if [[ -x $path ]]; then
            printf '%s\n' "$path"
            return
        fi
    done
    echo "sim-coverage: $1 of LLVM $version is missing: rustup component add llvm-tools," \
        "or apt-get install llvm-$version" >&2
    return 1
}
profdata=$(tool llvm-profdata)
cov=$(tool llvm-cov)

out=build/coverage
rm -rf "$out/raw" "$out/html"
mkdir -p "$out/raw"
# Measure only this crate, so that its dependencies run at full speed.
printf '#!/bin/sh\nexec "$@" -C instrument-coverage\n' >"$out/rustc"
chmod +x "$out/rustc"
export RUSTC_WORKSPACE_WRAPPER="$PWD/$out/rustc"
export LLVM_PROFILE_FILE="$PWD/$out/raw/%p-%m.profraw"
args=(--profile sim --locked --target-dir "$out/target" -p gossip-protocol-tests)
cargo test "${args[@]}" --no-run 2>&1 | tee "$out/build.log" | grep -v '^ *Compiling' || true
# Lines of a failed test count too. Judging tests is the task of `make test-all`.
SIM_SEEDS=${SIM_SEEDS:-16} cargo test "${args[@]}" -- --include-ignored >"$out/tests.log" 2>&1 ||
    echo "sim-coverage: some tests failed, see $out/tests.log"
mapfile -t binaries < <(sed -n 's/^ *Executable .*(\(.*\))$/\1/p' "$out/build.log")
if ((${#binaries[@]} == 0)); then
    tail -n 20 "$out/build.log" >&2
    echo "sim-coverage: the tests could not be built (the whole output: $out/build.log)" >&2
    exit 1
fi
"$profdata" merge -sparse "$out"/raw/*.profraw -o "$out/all.profdata"
objects=("${binaries[0]}")
for binary in "${binaries[@]:1}"; do
    objects+=(-object "$binary")
done
from=("${objects[@]}" -instr-profile "$out/all.profdata")
"$cov" report "${from[@]}" --summary-only src/engine src/store \
    >"$out/report.txt" 2>"$out/cov.log" &&
    "$cov" show "${from[@]}" --format html -output-dir "$out/html" src/engine src/store \
        >/dev/null 2>>"$out/cov.log" || {
    cat "$out/cov.log" >&2
    exit 1
}
awk '
    function row(name, lines, missed) {
        printf "%-28s %6d lines %6d not run ", name, lines, missed
        printf "%7.1f %% run\n", 100 * (lines - missed) / lines
    }
    $1 ~ /\.rs$/ {
        name = $1
        if (name !~ /^src\//) name = "src/" name
        row(name, $8, $9)
        folder = name
        sub(/\/[^\/]*$/, "", folder); sub(/^src\//, "", folder); sub(/\/.*/, "", folder)
        lines[folder] += $8; missed[folder] += $9; lines["both"] += $8; missed["both"] += $9
    }
    END {
        print ""
        row("src/engine", lines["engine"], missed["engine"])
        row("src/store", lines["store"], missed["store"])
        row("both", lines["both"], missed["both"])
    }
' "$out/report.txt"
echo "line by line: $out/html/index.html"
