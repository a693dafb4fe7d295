# This workflow has passed actionlint, but has never run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: 1
  DOTNET_NOLOGO: 1

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # .ci/run installs Debian's PostgreSQL, Chromium and others as root. --init reaps the processes that tests kill.
    container:
      image: debian:12
      options: --init
    steps:
      - name: Install what the checkout and the SDK need
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends ca-certificates curl git libicu72 procps
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the rolling upgrade builds the last release from the history
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: .ci/run

  # What a newcomer runs: only the SDK is installed, and on Linux and macOS the user is not root.
  quick:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: dotnet test ActorPhysics.sln

  bank:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - run: dotnet build samples/Banking
      - run: dotnet run --project samples/Banking --no-build
      - run: dotnet run --project samples/Banking --no-build -- --host standalone
      - run: dotnet new install ./src/ActorPhysics.Templates/content
      - run: dotnet new actorphysics --output "${{ runner.temp }}/Shop" --checkout "${{ github.workspace }}"
      - run: dotnet test "${{ runner.temp }}/Shop/tests"
