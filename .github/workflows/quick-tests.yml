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
    name: Node ${{ matrix.node }} on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, node: 22 }
          - { os: ubuntu-24.04, node: 24 }
          - { os: ubuntu-24.04, node: 26 }
          - { os: macos-15, node: 26 }
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: ${{ matrix.node }}
      - name: Use OpenSSL 3 instead of the LibreSSL of macOS
        if: runner.os == 'macOS'
        run: echo "$(brew --prefix openssl@3)/bin" >>"$GITHUB_PATH"
      - run: scripts/test.sh
        env:
          DLE_STRICT_BUILD: 1
