#!/usr/bin/env bash
# Runs fuzz targets side by side, each counted as one test: tests/fuzz/run.sh SECONDS [TARGET...]
#
# SECONDS is the sum over all targets. Without names all targets run. They start with the inputs in
# corpus.tar.xz. New inputs go to corpus/, crashes to artifacts/. `run.sh keep` puts the useful
# inputs into the archive, and `run.sh build` only builds.
#
# RUSTC_BOOTSTRAP lets a stable compiler use AddressSanitizer, so that no nightly one is needed.
set -euo pipefail
cd "$(dirname "$0")/../.."
unset CARGO_TARGET_DIR CARGO_BUILD_TARGET RUSTFLAGS
export RUSTC_BOOTSTRAP=1 ASAN_OPTIONS=detect_odr_violation=0

fuzz=build/venv-cargo/bin/cargo-fuzz
total=${1:?usage: tests/fuzz/run.sh SECONDS [TARGET...]}
targets=("${@:2}")
((${#targets[@]})) || mapfile -t targets < <($fuzz list --fuzz-dir tests/fuzz)
host=$(rustc --print host-tuple)
programs=tests/fuzz/target/$host/release
$fuzz build --fuzz-dir tests/fuzz --target "$host" --codegen-units 16
[[ $total != build ]] || exit 0
tar -xf tests/fuzz/corpus.tar.xz -C tests/fuzz

if [[ $total == keep ]]; then
    for target in "${targets[@]}"; do
        kept=$(mktemp -d tests/fuzz/corpus/kept.XXXX)
        "$programs/$target" -set_cover_merge=1 -use_counters=0 "$kept" \
            "tests/fuzz/corpus/$target"
        rm -r "tests/fuzz/corpus/$target"
        mv "$kept" "tests/fuzz/corpus/$target"
    done
    exec tar -cJf tests/fuzz/corpus.tar.xz --sort=name --mtime=2026-01-01 --owner=0 --group=0 \
        -C tests/fuzz corpus
fi

# Fuzzes one target. The last line of its log shows that it has found nothing.
run() {
    # The leak check may run while a thread of the library ends, and report that thread's memory.
    # The C tests look for leaks instead.
    local leaks=1
    [[ $1 != abi ]] || leaks=0
    ASAN_OPTIONS+=:detect_leaks=$leaks
    mkdir -p "tests/fuzz/corpus/$1" "tests/fuzz/artifacts/$1"
    "$programs/$1" -max_total_time=$((total / ${#targets[@]})) -timeout=120 -print_final_stats=1 \
        -len_control=0 -detect_leaks=$leaks \
        -artifact_prefix="tests/fuzz/artifacts/$1/" "tests/fuzz/corpus/$1" && echo passed
}

for target in "${targets[@]}"; do
    (($(jobs -rp | wc -l) < $(nproc))) || wait -n || true
    run "$target" >"build/fuzz-$target.log" 2>&1 &
done
wait

passed=0
failed=0
for target in "${targets[@]}"; do
    log=build/fuzz-$target.log
    printf -- '--- %s\n' "$target"
    if [[ $(tail -n 1 "$log") == passed ]]; then
        passed=$((passed + 1))
        grep -E '^stat::(number_of_executed_units|peak_rss_mb)' "$log" || true
    else
        failed=$((failed + 1))
        tail -n 40 "$log"
        printf 'FAILED: %s (the whole output: %s)\n' "$target" "$log"
    fi
done
printf '%d passed, %d failed, 0 skipped\n' "$passed" "$failed"
((failed == 0))
