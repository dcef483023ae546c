packages:
  - packages/*
  - apps/*
  - examples
  - scripts/api
ignoredBuiltDependencies:
  # msgpackr works without its optional addon; installing must need no compiler.
  - msgpackr-extract
  # The benchmark's peers bring prebuilt binaries in their packages.
  - lmdb
  - classic-level
  # Its script only warns about versions.
  - protobufjs
  # It works without its script, which only makes it start faster.
  - esbuild
# A user's pnpm installs this workspace when it builds dle from git. pnpm 12 wants more fields in
# the lock file than pnpm 10 writes, and would refuse it in CI. scripts/setup.mjs asks for a frozen one.
frozenLockfile: false
