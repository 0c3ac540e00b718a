name: languages
description: Installs the toolchains of the bindings
runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with: {python-version: "3.15"}
    - run: python -m pip install "cmake>=4.4"
      shell: bash
    - uses: actions/setup-go@v6
      with: {go-version: stable, cache: false}
    - uses: actions/setup-dotnet@v5
      with: {dotnet-version: 10.0.x}
