#!/usr/bin/env bash
# Installs, builds, checks and tests, and ends with the sum: "N passed, N failed".
# --all adds what CI runs, and --release what only a change of packaging or formats can break.
cd "$(dirname "$0")/.." || exit 1

stop() {
  echo "$1" >&2
  echo '0 passed, 1 failed'
  exit 1
}

command -v node >/dev/null || stop 'test.sh: node was not found; install Node 26.'
node -e "import('./scripts/old-node.mjs').then((check) => check.exitOnOldNode())" ||
  stop 'test.sh: nothing was tested.'
export TURBO_TELEMETRY_DISABLED=1 DO_NOT_TRACK=1
[ -t 1 ] || export NO_COLOR=1

[ -d node_modules ] || echo 'Installing and building …'
exec node scripts/run-tests.ts "$@"
