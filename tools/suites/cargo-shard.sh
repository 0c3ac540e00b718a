#!/usr/bin/env bash
# Runs the tests of one cargo test program: cargo-shard.sh "CARGO OPTIONS" [TEST OPTION...]
#
# TEST_SHARD=2/3 keeps every third test, starting with the second.
set -euo pipefail
read -ra build <<<"$1"
shard=${TEST_SHARD:-1/1}
names=$(cargo test "${build[@]}" -- --list --format terse "${@:2}" |
    awk -v n="${shard#*/}" -v k="${shard%/*}" 'sub(/: test$/, "") && i++ % n == k - 1')
[[ $names ]] || { echo "shard $shard has no test" >&2 && exit 1; }
# shellcheck disable=SC2086 # each name is one word
exec cargo test "${build[@]}" -- --include-ignored --exact --test-threads 1 $names
