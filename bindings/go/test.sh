#!/usr/bin/env bash
# Runs the tests of the Go binding and its modules with the library in target/release:
#
#     bindings/go/test.sh [ARGUMENT OF go test...]
#
# TEST_ALL=1 adds the slow tests, the race detector, and the modules with dependencies.
# The last line is "N passed, N failed, N skipped". gofmt and each go vet count as a test.
set -uo pipefail
cd "$(dirname "$0")" || exit

log=$(mktemp)
trap 'rm -f "$log"' EXIT
passed=0
broken=0
go() {
    echo "--- go $*"
    ./repo-go "$@" 2>&1 | tee -a "$log"
    return "${PIPESTATUS[0]}"
}
count() {
    if "$@"; then passed=$((passed + 1)); else broken=$((broken + 1)); fi
}

formatted() {
    local unformatted
    unformatted=$(gofmt -l . ../../examples/{cache,demo/go,router} ../../tests/conformance) &&
        [[ ! $unformatted ]] && return
    echo "not formatted (gofmt -w): $unformatted"
    return 1
}
count formatted

# tests MODULE [ARGUMENT OF go test...]
tests() {
    local failed_before
    failed_before=$(grep -c '^--- FAIL' "$log")
    if ! go test -C "$1" -count=1 -v "${@:2}" ./...; then
        # No test failed, so the build failed or a process died. Count that as a failure.
        (($(grep -c '^--- FAIL' "$log") > failed_before)) || broken=$((broken + 1))
    fi
}
modules=(. ../../examples/{cache,demo/go} ../../tests/conformance/{peers,guests}/go)
[[ ! ${TEST_ALL:-} ]] || modules+=(gossipgrpc pb prom protoactor)
for module in "${modules[@]}"; do
    count go vet -C "$module" -tags slow ./...
done
tests . ${TEST_ALL:+-race -tags slow} "$@"
tests ../../examples/cache ${TEST_ALL:+-race} "$@"
if [[ ${TEST_ALL:-} ]]; then
    tests gossipgrpc "$@"
    tests pb -race "$@"
    tests prom -race "$@"
    # Without the race detector, because its dependencies would take longer to build than
    # everything else.
    tests protoactor "$@"
fi

passed=$((passed + $(grep -c '^--- PASS' "$log")))
failed=$((broken + $(grep -c '^--- FAIL' "$log")))
skipped=$(grep -c '^--- SKIP' "$log")
echo "$passed passed, $failed failed, $skipped skipped"
((failed == 0))
