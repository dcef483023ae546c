packages:
  - packages/*
  - apps/*
  - examples
  - scripts/api
allowBuilds:
  # msgpackr works without its optional addon; installing must need no compiler.
  msgpackr-extract: false
  # The benchmark's peers bring prebuilt binaries in their packages.
  lmdb: false
  classic-level: false
  # Keyv's suite for stores depends on it, and does not load it.
  sqlite3: false
  # Its script only warns about versions.
  protobufjs: false
  # These work without their scripts, which only make them start faster.
  esbuild: false
  pnpm: false
