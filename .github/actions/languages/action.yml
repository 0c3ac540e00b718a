name: languages
description: Installs the toolchains of the bindings
runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with: {python-version: "3.12"}
    - uses: actions/setup-go@v6
      with: {go-version: stable, cache: false}
    - uses: actions/setup-dotnet@v5
      with: {dotnet-version: 10.0.x}
