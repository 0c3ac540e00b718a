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
      options: --privileged --init
    steps:
      # With the history, from which the tests build the released library.
      - uses: actions/checkout@v5
        with: {fetch-depth: 0}
      - uses: ./.github/actions/languages
      - run: git config --global --add safe.directory "$PWD"
      - run: rustup component add clippy rustfmt
      - run: make test-all
        env: {CI: "true"}
      - if: failure()
        uses: actions/upload-artifact@v6
        with: {name: test-logs, path: build/test-logs}

  sim-search:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      # The salt selects new seeds even if no source has changed since the last night.
      - run: make sim-search MINUTES=480 SALT=${{ github.run_id }}

  mutants:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: make mutants

  deny:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: make deny ADVISORIES=required
