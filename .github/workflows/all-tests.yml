name: All tests

on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # .ci/run installs Debian packages as root.
    container:
      image: node:26-bookworm
      # Tests kill processes, which an init process must reap, and mount disks to fill them.
      options: --init --privileged --shm-size 2g
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade tests build the released commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Let git read a clone that belongs to another user
        run: git config --system --add safe.directory '*'
      - name: Install micromamba, with which .ci/run installs Redis 7.2
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run --release
        env:
          # Five times the seeds, kills and faults. Each run draws new seeds.
          DLE_TEST_EFFORT: 5
