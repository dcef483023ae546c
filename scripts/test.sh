#!/usr/bin/env bash
# Installs, builds, checks and tests, and ends with the sum: "N passed, N failed".
# Without --all, it leaves out the long tests and the checks of the packed packages.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
# Steps in the background ignore the interrupt of the terminal, and end by themselves.
trap 'exit 130' INT

case "$*" in
  '') tier=quick ;;
  --all) tier=all ;;
  *)
    echo 'usage: scripts/test.sh [--all]   (CONTRIBUTING.md tells how to run one test)' >&2
    exit 2
    ;;
esac

stop() {
  echo "$1" >&2
  echo '0 passed, 1 failed'
  exit 1
}

scratch=$(mktemp -d) || stop 'test.sh: there is no folder for temporary files.'
trap 'rm -rf "$scratch"' EXIT
failed_steps=$scratch/failed
: >"$failed_steps"
# Prints one line for a step, and its warnings. If the step fails, prints all of its output.
step() {
  local name=$1 start=$SECONDS output
  shift
  if output=$("$@" 2>&1); then
    printf 'ok    %-58s %4d s\n' "$name" $((SECONDS - start))
    grep -iE 'warning|not tried|tried without' <<<"$output" | sed 's/^/        /'
    return 0
  fi
  printf 'FAIL  %s\n%s\n\n' "$name" "$output"
  echo "$name" >>"$failed_steps"
  return 1
}

command -v node >/dev/null || stop 'test.sh: node was not found; install Node 20.19 or newer.'
PATH="$PWD/node_modules/.bin:$PATH"
export TURBO_TELEMETRY_DISABLED=1 DO_NOT_TRACK=1
[ -t 1 ] || export NO_COLOR=1

[ -d node_modules ] || echo 'Installing and building …'
step 'install and build' node scripts/setup.mjs || stop 'test.sh: nothing was tested.'

# These use one core each, so they run beside the others.
step 'tidy' node scripts/tidy.mjs &
step 'dead files, exports and dependencies' knip &
step 'public names' node scripts/api/check.mjs &
step 'lint' biome check --error-on-warnings .
step 'types of the tests' pnpm --silent typecheck
step 'types of the scripts' tsc -p scripts
wait
if [ $tier = all ]; then
  # It works in a clone of its own.
  step 'installation from git' node scripts/check-git-install.mjs &
  # Three of the next steps install this tarball.
  step 'packing' npm pack --silent --pack-destination "$scratch"
  DLE_TEST_TARBALL=$(echo "$scratch"/dle-*.tgz)
  export DLE_TEST_TARBALL
  step 'packages as their users get them' node scripts/check-packages.mjs
  step 'Windows' node scripts/check-windows.mjs
  wait
  step 'the addon with sanitizers' node scripts/check-sanitizers.mjs
  step 'the package on each version of Node' node scripts/check-node-versions.mjs
  # Packing has rebuilt the pages. A test that builds would restore them while others read.
  step 'build' node scripts/setup.mjs
fi

names=()
while read -r name; do names+=("$name"); done <"$failed_steps"
node scripts/run-tests.mjs $tier ${names[@]+"${names[@]}"}
status=$?
[ $status -le 1 ] || stop "test.sh: the test run has ended with status $status."
exit $status
