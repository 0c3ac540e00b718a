# Checks of every change. Jobs only call make targets, so that everybody can run the same at home.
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
      - run: make lint

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    # Root in Debian, so that `make test` can install what the suites need.
    container:
      image: rust:1-trixie
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$PWD"
      - run: rustup component add clippy rustfmt
      - run: make test
        env: {CI: "true"}
      - if: failure()
        uses: actions/upload-artifact@v4
        with: {name: test-logs, path: build/test-logs}

  msrv:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    env: {RUSTUP_TOOLCHAIN: "1.88"}
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install 1.88 --profile minimal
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
      - run: make check TARGETS="$TARGETS"

  deny:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
      - run: make deny ADVISORIES=required

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      # What earlier runs have found goes on from there.
      - uses: actions/cache@v4
        with:
          path: fuzz/corpus
          key: fuzz-corpus-${{ github.run_id }}
          restore-keys: fuzz-corpus-
      - run: make fuzz SECONDS=300
      - if: failure()
        uses: actions/upload-artifact@v4
        with: {name: fuzz-artifacts, path: fuzz/artifacts}
