#!/bin/sh
# Builds and runs the tests of the C interface and of the C++ binding: run.sh plain|valgrind|asan
#   plain     as programs are built by users, with the installed form and the demo programs too
#   valgrind  the same programs under valgrind: invalid reads and definite leaks fail
#   asan      compiled with -fsanitize=address,undefined
# `run.sh MODE build` only compiles. TEST_ALL=1 adds variants of the C++ binding, and a long race.
# CLUSTER_GOSSIP_LIBRARY names the library; without it target/release/libcluster_gossip.so is taken.
# CC and CXX as usual.
# The last line counts everything. A skipped test is a failure where CI=true.
set -u

mode=${1:-}
only_build=${2:-}
case $mode in
    plain | valgrind | asan) ;;
    *) echo "usage: $0 plain|valgrind|asan [build]" >&2; exit 2 ;;
esac
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../.." && pwd)
library=${CLUSTER_GOSSIP_LIBRARY:-$root/target/release/libcluster_gossip.so}
out=$root/build/c-$mode
# TEST_ALL changes the compiler flags. A shared directory would be rebuilt at each switch.
[ "$mode" != plain ] || out=$out${TEST_ALL:+-all}
CC=${CC:-gcc}
CXX=${CXX:-g++}
passed=0 failed=0 skipped=0

if [ ! -f "$library" ]; then
    echo "$0: there is no $library: build the release library, or set CLUSTER_GOSSIP_LIBRARY" >&2
    echo "0 passed, 1 failed, 0 skipped"
    exit 1
fi
library=$(cd "$(dirname "$library")" && pwd)/$(basename "$library")
rm -rf "$out/lib" "$out/prefix"
mkdir -p "$out/lib"
# Under both names that programs look for, wherever the file itself lies.
ln -s "$library" "$out/lib/libcluster_gossip.so"
ln -s "$library" "$out/lib/libcluster_gossip.so.1"
unset CLUSTER_GOSSIP_LIBRARY
export LD_LIBRARY_PATH="$out/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
export GOSSIP_TEST_MODE="$mode"

warnings="-Wall -Wextra -Werror -pedantic"
debug="-g -O1"
# The gate saves the compiler's time: optimising C++ takes longer than running it.
[ "$mode" != plain ] || [ -n "${TEST_ALL:-}" ] || debug=-O0
runner=""
case $mode in
    plain)
        [ -z "${TEST_ALL:-}" ] || RACE_SECONDS=${RACE_SECONDS:-60}
        export RACE_SECONDS="${RACE_SECONDS:-3}"
        ;;
    valgrind)
        if ! command -v valgrind >/dev/null 2>&1; then
            echo "skip everything: valgrind is not installed"
            echo "0 passed, 0 failed, 1 skipped"
            [ "${CI:-}" != true ]
            exit
        fi
        # Its usual lock lets a busy thread keep all others out for minutes.
        runner="valgrind --quiet --fair-sched=try --error-exitcode=99 --leak-check=full
                --show-leak-kinds=definite --errors-for-leak-kinds=definite --num-callers=30
                --suppressions=$here/valgrind.supp"
        # Each step is some 30 times slower, and one thread runs at a time.
        export GOSSIP_TEST_DIVISOR=50
        ;;
    asan)
        debug="$debug -fno-omit-frame-pointer -fsanitize=address,undefined
               -fno-sanitize-recover=undefined"
        export ASAN_OPTIONS=detect_leaks=1:abort_on_error=0
        export UBSAN_OPTIONS=print_stacktrace=1
        export GOSSIP_TEST_DIVISOR=5
        ;;
esac
includes="-I$root/include -I$root/bindings/cpp"
c23="$CC -std=c23 -D_GNU_SOURCE $warnings $debug $includes"
cxx23="$CXX -std=c++23 -D_GNU_SOURCE $warnings $debug $includes"
plain_cxx="-fno-exceptions -fno-rtti"
link="-L$out/lib -lcluster_gossip -lpthread -lm"

# A step that is a test by itself.
one() { # NAME COMMAND...
    name=$1
    shift
    if "$@" >"$out/$name.log" 2>&1; then
        passed=$((passed + 1))
        echo "ok   $name"
        return 0
    fi
    failed=$((failed + 1))
    echo "FAIL $name"
    sed 's/^/#    /' "$out/$name.log"
    return 1
}

# Runs the compiler, unless the same command has succeeded since the last change of a source.
# A deleted file shows in the time of its directory, and a deleted directory as an error.
compile() { # NAME COMMAND...
    stamp=$out/$1.built
    shift
    command="$* $("$1" --version 2>&1 | head -n 1)"
    if [ "$(cat "$stamp" 2>/dev/null)" = "$command" ] &&
        [ -z "$(find "$here" "$root/include" "$root/bindings/cpp" "$root/tests/conformance/peers" \
            "$root/examples/demo" -newer "$stamp" 2>&1)" ]; then
        return 0
    fi
    rm -f "$stamp"
    # Written first, so that a source that is edited during the compilation is newer.
    echo "$command" >"$stamp.new"
    "$@" && mv "$stamp.new" "$stamp"
}
build() { # NAME COMMAND...
    one "$1" compile "$@"
}
runs() { # COMMAND...
    [ -n "$only_build" ] || "$@"
}

# A program whose last line counts its tests. The time limit ends what hangs; nothing is measured by
# it.
run() { # NAME ARGUMENT...
    name=$1
    shift
    echo "== $name"
    timeout -k 10 600 $runner "$out/$name" "$@" >"$out/$name.log" 2>&1
    status=$?
    cat "$out/$name.log"
    # valgrind says nothing but faults; those of a forked child do not come with its exit status.
    if grep -aqE '^==[0-9]+== ' "$out/$name.log"; then
        echo "FAIL $name: valgrind reports faults"
        failed=$((failed + 1))
    fi
    counts=$(grep -aE '^[0-9]+ passed, [0-9]+ failed, [0-9]+ skipped$' "$out/$name.log" | tail -n 1)
    if [ -z "$counts" ]; then
        echo "FAIL $name ended with status $status and without its last line"
        failed=$((failed + 1))
        return
    fi
    set -- $counts
    passed=$((passed + $1)) failed=$((failed + $3)) skipped=$((skipped + $5))
    if [ "$status" -ne 0 ] && [ "$3" -eq 0 ]; then
        echo "FAIL $name ended with status $status"
        failed=$((failed + 1))
    fi
}

build_and_run() { # NAME "COMPILER FLAGS" SOURCE "LINK" ARGUMENT...
    program=$1 compile=$2 source=$3 with=$4
    shift 4
    build "build-$program" $compile -o "$out/$program" "$source" $with && runs run "$program" "$@"
}

# The tools are there and find what they are for.
finds() { # FAULT
    $runner "$out/tools" "$1"
    [ $? -eq 99 ]
}
case $mode in
    asan) build_and_run tools "$c23" "$here/tools.c" "$link" ;;
    valgrind)
        build build-tools $c23 -o "$out/tools" "$here/tools.c" $link
        runs one valgrind-finds-a-leak finds --leak
        runs one valgrind-finds-an-invalid-read finds --invalid-read
        ;;
esac

# ---- C ----
# The headers also compile inside programs that are written in C11 or C++17.
build_and_run header_alone_c11 "$c23 -std=c11 -Wstrict-prototypes -Wconversion" \
    "$here/header_alone.c" "$link"
build_and_run header_alone_cxx17 "$cxx23 -std=c++17 -Wconversion $plain_cxx -x c++" \
    "$here/header_alone.c" "$link"
for test in macros contract state events cluster agreement owners leader shared callbacks guest \
    messages race; do
    build_and_run $test "$c23" "$here/$test.c" "$link"
done
build_and_run edge_cases_c "$c23" "$here/edge_cases.c" "$link" "$root/tests/edge-cases.txt"
# A forked child cannot free what only the stacks of the parent's threads referred to. So valgrind
# finds leaks in each child that opens a node; invalid accesses still fail.
with_leaks=$runner
[ "$mode" = valgrind ] && runner="$runner --leak-check=no"
build_and_run fork "$c23" "$here/fork.c" "$link"
runner=$with_leaks
build build-other-abi $CC -shared -fPIC -o "$out/libother_abi.so" "$here/other_abi.c"
export GOSSIP_TEST_OTHER_ABI="$out/libother_abi.so"
build_and_run dlopen_c "$c23" "$here/dlopen.c" "-ldl -lpthread" "$library"

# ---- C++ ----
strict="-Wconversion -Wshadow -Wold-style-cast -fsyntax-only"
refuses() { # VALUE
    ! $cxx23 $strict "-DVALUE=$1" "$here/strict.cpp" 2>/dev/null
}
warns_if_discarded() { # CALL
    $cxx23 $strict "-DDISCARDED=$1" "$here/strict.cpp" 2>&1 | grep nodiscard
}
if [ "$mode" = plain ]; then
    build strict-cxx17 $cxx23 -std=c++17 $strict "$here/strict.cpp"
fi
if [ "$mode" = plain ] && [ -n "${TEST_ALL:-}" ]; then
    build strict-cxx23 $cxx23 $strict "$here/strict.cpp"
    build strict-dlopen $cxx23 $strict -DCLUSTER_GOSSIP_DLOPEN "$here/strict.cpp"
    runs one refuses-null refuses nullptr
    runs one refuses-a-character refuses "'c'"
    runs one warns-of-a-discarded-view warns_if_discarded 'view("k")'
    runs one warns-of-a-discarded-term warns_if_discarded 'leading("n", {}, cg::forever)'
    runs one warns-of-a-discarded-registration warns_if_discarded 'register_service("n", "e")'
    runs one warns-of-a-discarded-schedule warns_if_discarded 'schedule("n", "1s", [](auto &) {})'
    build build-tsan $cxx23 -fsanitize=thread -o "$out/tsan" "$here/thread_sanitizer.cpp" $link &&
        runs one tsan env TSAN_OPTIONS=ignore_noninstrumented_modules=1 "$out/tsan"
fi
build_and_run binding "$cxx23" "$here/binding.cpp" "$link"
build_and_run jobs "$cxx23" "$here/jobs.cpp" "$link"
build_and_run services "$cxx23" "$here/services.cpp" "$link"
build_and_run dlopen_cpp "$cxx23" "$here/dlopen.cpp" "-ldl -lpthread" "$library"
if [ -n "${TEST_ALL:-}" ]; then
    build_and_run binding_plain "$cxx23 $plain_cxx" "$here/binding.cpp" "$link"
    build_and_run jobs_plain "$cxx23 $plain_cxx" "$here/jobs.cpp" "$link"
    build_and_run services_plain "$cxx23 $plain_cxx" "$here/services.cpp" "$link"
    build_and_run dlopen_cpp_plain "$cxx23 $plain_cxx" "$here/dlopen.cpp" "-ldl -lpthread" \
        "$library"
fi

# ---- the scenario of all bindings; the suite "scenario" plays it in plain mode ----

scenario() { # NAME "COMPILER FLAGS" SOURCE
    build "build-$1" $2 -o "$out/$1" "$root/tests/conformance/peers/$3" $link &&
        runs one "scenario-$1" python3 "$root/tests/conformance/driver.py" $runner "$out/$1"
}
if [ "$mode" != plain ]; then
    scenario peer_c "$c23" peer.c
    scenario peer_cpp "$cxx23" peer.cpp
    scenario peer_cpp_plain "$cxx23 $plain_cxx" peer.cpp
fi

# ---- what users copy: the binding's program, the installed form, the demo programs ----

# Both demo programs in one cluster; each exits 0 only if it saw the other's greeting and counter.
demos() {
    rm -f "$out/address"
    "$out/demo_c" --language C --seeds "" --seconds 10 --print-address "$out/address" --expect 2 \
        >"$out/demo_c.log" 2>&1 &
    first=$!
    while [ ! -s "$out/address" ] && kill -0 $first 2>/dev/null; do sleep 0.1; done
    "$out/demo_cpp" --language C++ --seeds "$(cat "$out/address")" --seconds 10 --expect 2 &
    second=$!
    status=0
    wait $first || status=1
    wait $second || status=1
    cat "$out/demo_c.log"
    return $status
}

# The headers as installed, with nothing of the source tree on the include path.
installed() {
    "$root/bindings/cpp/install.sh" "$out/prefix" "$library" || return 1
    only="-I$out/prefix/include"
    $CXX -std=c++23 $warnings $only "$out/readme.cpp" -o "$out/readme_installed" \
        -L"$out/prefix/lib" -lcluster_gossip || return 1
    env LD_LIBRARY_PATH="$out/prefix/lib" "$out/readme_installed" || return 1
    echo '#define CLUSTER_GOSSIP_DLOPEN
#include <cluster_gossip.hpp>
int main() { return cluster_gossip::load().empty() ? 0 : 1; }' >"$out/load_installed.cpp"
    $CXX -std=c++23 $warnings $only "$out/load_installed.cpp" -o "$out/load_installed" -ldl \
        -lpthread || return 1
    env LD_LIBRARY_PATH="$out/prefix/lib" "$out/load_installed"
}

if [ "$mode" = plain ]; then
    awk '/^```cpp$/ { inside = 1; next } /^```/ { inside = 0 } inside' \
        "$root/bindings/cpp/README.md" >"$out/readme.cpp"
    build build-readme $cxx23 -o "$out/readme" "$out/readme.cpp" $link &&
        runs one readme-program "$out/readme"
fi
if [ "$mode" = plain ] && [ -n "${TEST_ALL:-}" ]; then
    runs one installed-headers installed
    build build-demo-c $c23 -o "$out/demo_c" "$root/examples/demo/demo.c" $link &&
        build build-demo-cpp $cxx23 -o "$out/demo_cpp" "$root/examples/demo/demo.cpp" $link &&
        runs one demo-programs demos
fi

echo "$passed passed, $failed failed, $skipped skipped"
if [ "${CI:-}" = true ] && [ "$skipped" -gt 0 ]; then exit 1; fi
[ "$failed" -eq 0 ]
