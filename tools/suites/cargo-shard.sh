#!/usr/bin/env bash
# Runs the tests of one cargo test program: cargo-shard.sh "CARGO OPTIONS" slow|large
#
# `large` selects the tests with #[ignore = "large"], and `slow` all others.
# TEST_SHARD=2/3 keeps every third of them, starting with the second.
set -euo pipefail
read -ra build <<<"$1"
shard=${TEST_SHARD:-1/1}

list() {
    cargo test "${build[@]}" -- --list --format terse "$@" | sed -n 's/: test$//p'
}

# The harness prints the reason for ignoring a test only when it is asked to run that test.
mapfile -t ignored < <(list --ignored)
large=$(cargo test "${build[@]}" -- --exact "" "${ignored[@]}" |
    sed -n 's/^test \(.*\) \.\.\. ignored, large$/\1/p')
case ${2:-} in
    large) names=$large ;;
    slow) names=$(list | grep -vxF -- "$large") ;;
    *) echo "usage: $0 'CARGO OPTIONS' slow|large" >&2 && exit 2 ;;
esac
names=$(awk -v n="${shard#*/}" -v k="${shard%/*}" 'NF && i++ % n == k - 1' <<<"$names")
[[ $names ]] || { echo "shard $shard has no test" >&2 && exit 1; }
# shellcheck disable=SC2086 # each name is one word
exec cargo test "${build[@]}" -- --include-ignored --exact --test-threads 1 $names
