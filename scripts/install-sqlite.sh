#!/usr/bin/env bash
# Installs better-sqlite3 into .cache/sqlite, for the test of the SQLite example of the manual.
# It is no dependency of the workspace, because every install would then compile it or need GitHub.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p .cache/sqlite
cd .cache/sqlite
works() { node -e "require('./node_modules/better-sqlite3')(':memory:')"; }
if works 2>/dev/null; then exit 0; fi

echo '{ "private": true }' >package.json
npm install --ignore-scripts --no-audit --no-fund better-sqlite3@12.9.0
# With the headers beside Node, node-gyp downloads nothing.
prefix=$(node -p "path.resolve(process.execPath, '../..')")
if [ -f "$prefix/include/node/node.h" ]; then export npm_config_nodedir=$prefix; fi
# Without optimization, the build takes half a minute instead of several.
CFLAGS=-O0 CXXFLAGS='-O0 -w' JOBS=2 npm --prefix node_modules/better-sqlite3 run build-release
works
