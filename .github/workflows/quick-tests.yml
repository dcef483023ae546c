name: Quick tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: quick-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: Use OpenSSL 3 instead of the LibreSSL of macOS
        if: runner.os == 'macOS'
        run: echo "$(brew --prefix openssl@3)/bin" >>"$GITHUB_PATH"
      - run: scripts/test.sh
        env:
          DLE_STRICT_BUILD: 1
