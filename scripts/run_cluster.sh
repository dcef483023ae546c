#!/usr/bin/env bash
# Installs, builds, and starts a dle cluster on this machine. --help tells the rest.
if ! command -v node >/dev/null; then
  echo 'run_cluster.sh: node was not found; install Node 26.' >&2
  exit 1
fi
top="$(cd "$(dirname "$0")/.." && pwd)"
node "$top/scripts/setup.mjs" || exit
[[ " $*" == *' --data-dir'* ]] || set -- --data-dir "$top/data" "$@"
exec node "$top/apps/dle/bin/dle.js" up "$@"
