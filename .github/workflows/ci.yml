# Checks of every change. Most jobs call make targets, so that everybody can run the same at home.
name: ci

on:
  push: {branches: [main]}
  pull_request:

permissions: {contents: read}

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  CARGO_TERM_COLOR: always
  CARGO_INCREMENTAL: 0

jobs:
  lint:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: make lint

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Root in Debian, so that `make test` can install what the suites need. Privileged, because
    # some suites create network namespaces. With an init process, which reaps orphaned children.
    container:
      image: rust:1-trixie
      options: --privileged --init
    steps:
      # With the history, from which the compatibility tests read the current release.
      - uses: actions/checkout@v5
        with: {fetch-depth: 0}
      - uses: ./.github/actions/languages
      - run: git config --global --add safe.directory "$PWD"
      - run: rustup component add clippy rustfmt
      - run: make test
        env: {CI: "true"}
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v6
        with: {name: test-logs, path: build/test-logs}

  dotnet:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # Privileged, because the provider's partition tests create network namespaces.
    container:
      image: rust:1-trixie
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: git config --global --add safe.directory "$PWD"
      - run: rustup component add clippy rustfmt
      - run: make test-dotnet

  macos:
    strategy:
      fail-fast: false
      matrix: {runner: [macos-15, macos-15-intel]}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: make test-native
      - run: make demo
      - name: Install, and link with pkg-config
        run: |
          make install PREFIX="$RUNNER_TEMP/prefix"
          PKG_CONFIG_PATH="$RUNNER_TEMP/prefix/lib/pkgconfig" pkg-config --cflags --libs \
            cluster_gossip | xargs cc tests/c/header_alone.c -o build/installed
          build/installed
      - run: cmake -B build/cmake && cmake --build build/cmake
      - run: python -m pip install .
      - run: python -c "import cluster_gossip; cluster_gossip.Node(bind='127.0.0.1:0').close()"

  windows:
    runs-on: windows-2025
    timeout-minutes: 60
    env: {RUSTUP_TOOLCHAIN: stable-x86_64-pc-windows-msvc}
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      # This also builds the library and the CLI in target/release.
      - run: python -m pip install . -r tests/platforms/requirements.txt
      - run: python -c "import cluster_gossip; cluster_gossip.Node(bind='127.0.0.1:0').close()"
      - run: python -m pytest tests/platforms/test_suites.py tests/platforms/test_cli.py
      # The C suite and cgo need GCC, so this step covers Microsoft's compiler.
      - name: Compile and run a C program with MSVC
        shell: cmd
        working-directory: target/release
        run: |
          for /f "delims=" %%i in ('vswhere -latest -property installationPath') do set "VS=%%i"
          call "%VS%\VC\Auxiliary\Build\vcvars64.bat" || exit /b 1
          cl /std:c11 /I..\..\include ..\..\tests\c\header_alone.c cluster_gossip.dll.lib || exit /b 1
          header_alone.exe

  msrv:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    env: {RUSTUP_TOOLCHAIN: "1.100"}
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install 1.100 --profile minimal
      - run: make check

  cross-check:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      TARGETS: >-
        aarch64-unknown-linux-gnu
        x86_64-unknown-linux-musl
        i686-unknown-linux-gnu
        armv7-unknown-linux-gnueabihf
        aarch64-apple-darwin
        x86_64-pc-windows-gnu
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: make check TARGETS="$TARGETS"

  deny:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: make deny ADVISORIES=required

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      # What earlier runs have found goes on from there.
      - uses: actions/cache@v5
        with:
          path: tests/fuzz/corpus
          key: fuzz-corpus-${{ github.run_id }}
          restore-keys: fuzz-corpus-
      - run: make fuzz SECONDS=300
      - if: failure()
        uses: actions/upload-artifact@v6
        with: {name: fuzz-artifacts, path: tests/fuzz/artifacts}
