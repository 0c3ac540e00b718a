# All tests, new seeds for the simulator, and newly published advisories.
name: nightly

on:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:

permissions: {contents: read}

env:
  CARGO_TERM_COLOR: always

jobs:
  test-all:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # Root in Debian, so that `make test-all` can install what the suites need. Privileged, because
    # some suites create network namespaces.
    container:
      image: rust:1-trixie
      options: --privileged
    steps:
      # With the history, from which the tests build the released library.
      - uses: actions/checkout@v5
        with: {fetch-depth: 0}
      - run: git config --global --add safe.directory "$PWD"
      - run: rustup component add clippy rustfmt
      - run: make test-all
        env: {CI: "true"}
      - if: failure()
        uses: actions/upload-artifact@v6
        with: {name: test-logs, path: build/test-logs}

  sim-soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix: {members: [8, 20, 100]}
    steps:
      - uses: actions/checkout@v5
      - run: make sim-soak SECONDS=3600 MEMBERS=${{ matrix.members }}

  mutants:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - run: make mutants

  deny:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
      - run: make deny ADVISORIES=required
