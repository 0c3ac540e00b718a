# Builds and tests all packages for a version tag. Publishing them is a manual step: see
# docs/internals/releasing.md.
name: release

on:
  push: {tags: ["v*"]}
  workflow_dispatch:

permissions: {contents: read}

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # Root in Debian, so that `make dist` can install its tools.
    container:
      image: rust:1-trixie
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0}
      - uses: ./.github/actions/languages
      - run: git config --global --add safe.directory "$PWD"
      - name: Check that the tag matches the version
        if: github.ref_type == 'tag'
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: rustup target add aarch64-apple-darwin x86_64-apple-darwin x86_64-pc-windows-gnu
      - run: make dist
      - run: make dist-test
      - uses: actions/upload-artifact@v6
        with: {name: dist, path: dist, if-no-files-found: error}

  # The packages are cross-compiled, so run them on the real systems too.
  wheels:
    needs: packages
    strategy:
      fail-fast: false
      matrix: {runner: [macos-15, macos-15-intel, windows-2025, ubuntu-24.04-arm]}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v7
        with: {name: dist, path: dist}
      - uses: actions/setup-python@v6
        with: {python-version: "3.15"}
      - run: python -m pip install --no-index --only-binary cluster-gossip -f dist cluster-gossip
      - run: cluster-gossip --version
      - name: Form a cluster
        shell: python
        run: |
          from cluster_gossip import Node
          with Node(bind="127.0.0.1:0") as first, Node(seeds=first.address) as second:
              second.wait_for_members(2, 30)
