#!/usr/bin/env bash
# Model-checks the election, and then each mutant, in which the checker must find a violation.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
tree=$root/build/model/tree

# Builds the checker from a copy of the sources, with the given patch if any.
build() {
    rm -rf "$tree"
    mkdir -p "$tree/tests/model" "$tree"/src/{engine/coordination,engine/members,model}
    # Only the files that tools/suites/table lists as this suite's inputs.
    for path in engine/coordination/leases engine/members/{hosts,registry} model/voters.rs time.rs
    do
        cp -R "$root/src/$path" "$tree/src/$path"
    done
    cp -R "$root"/tests/model/{Cargo.toml,Cargo.lock,src} "$tree/tests/model"
    if (($#)); then patch --quiet --batch -p1 -d "$tree" -i "$1"; fi
    cargo build --quiet --release --locked --manifest-path "$tree/tests/model/Cargo.toml" \
        --target-dir "$root/build/model/target"
}

checker=$root/build/model/target/release/election-model
passed=0
failed=0
build
if "$checker"; then passed=1; else failed=1; fi
for mutant in "$root"/tests/model/mutants/*.patch; do
    build "$mutant"
    output=$("$checker" "$(sed -n 's/^scenario: //p' "$mutant")") || true
    printf '%s: %s\n' "$(basename "$mutant" .patch)" "$output"
    if [[ $output == *violates* ]]; then passed=$((passed + 1)); else failed=$((failed + 1)); fi
done
printf '%d passed, %d failed, 0 skipped\n' "$passed" "$failed"
((failed == 0))
