#!/usr/bin/env bash
# Installs better-sqlite3 into .cache/sqlite, for the test of the SQLite example of the manual.
# It is no dependency of the workspace, because it is large, and few tests need it.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p .cache/sqlite
cd .cache/sqlite
echo '{ "private": true }' >package.json
# The package brings its binaries, so it needs no script.
npm install --ignore-scripts --no-audit --no-fund --prefer-offline better-sqlite3@13.3.0
node -e "require('./node_modules/better-sqlite3')(':memory:')"
