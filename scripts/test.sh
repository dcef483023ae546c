#!/usr/bin/env bash
# Installs, builds, checks and tests, and ends with the sum: "N passed, N failed".
# --all adds what CI runs, and --release what only a change of packaging or formats can break.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
# Steps in the background ignore the interrupt of the terminal, and end by themselves.
trap 'exit 130' INT

case "$*" in
  '') tier=quick ;;
  --all) tier=all ;;
  --release) tier=release ;;
  *)
    echo 'usage: scripts/test.sh [--all | --release]   (CONTRIBUTING.md tells how to run one test)' >&2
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
# Prints one line for a step, and its warnings. If the step fails, prints all of its output.
step() {
  local name=$1 start=$SECONDS output status
  shift
  output=$("$@" 2>&1)
  status=$?
  echo "$status $((SECONDS - start)) $name" >>"$scratch/steps"
  if [ $status = 0 ]; then
    printf 'ok    %-58s %4d s\n' "$name" $((SECONDS - start))
    grep -iE 'warning|not tried|tried without' <<<"$output" | sed 's/^/        /'
    return 0
  fi
  printf 'FAIL  %s\n%s\n\n' "$name" "$output"
  return 1
}

command -v node >/dev/null || stop 'test.sh: node was not found; install Node 26.'
# dle itself runs on older versions, but Vitest and other libraries of the tests do not.
IFS=. read -r major minor _ <<<"$(node -p process.versions.node)"
((major > 22 || (major == 22 && minor >= 19))) ||
  stop "test.sh: the tests need Node 22.19 or newer, and this is Node $major.$minor; install Node 26."
PATH="$PWD/node_modules/.bin:$PATH"
export TURBO_TELEMETRY_DISABLED=1 DO_NOT_TRACK=1
[ -t 1 ] || export NO_COLOR=1

[ -d node_modules ] || echo 'Installing and building …'
step 'install and build' node scripts/setup.mjs || stop 'test.sh: nothing was tested.'

# Most steps use one core, so they run beside each other.
step 'tidy' node scripts/tidy.ts &
step 'lint' biome check --error-on-warnings .
if [ $tier != quick ]; then
  step 'dead files, exports and dependencies' knip &
  step 'public names' node scripts/api/check.ts &
  step 'types of the tests' pnpm --silent typecheck
  step 'types of the scripts' tsc -p scripts
  wait
  # The next steps install this tarball.
  step 'packing' npm pack --silent --pack-destination "$scratch"
  DLE_TEST_TARBALL=$(echo "$scratch"/dle-*.tgz)
  export DLE_TEST_TARBALL
  if [ $tier = release ]; then
    # It works in a clone of its own.
    step 'installation from git' node scripts/check-git-install.ts &
    step 'packages as their users get them' node scripts/check-packages.ts
    step 'Windows' node scripts/check-windows.ts
    wait
    step 'the package on Node 20 and 22' node scripts/check-node-versions.ts 20 22
  else
    # A new import can break them, without any change of the packaging.
    step 'types of the package' attw "$DLE_TEST_TARBALL" --profile node16 &
  fi
  step 'the addon with sanitizers' node scripts/check-sanitizers.ts &
  step 'the installed package on Node 24 and 26' node scripts/check-node-versions.ts 24 26
  wait
  # Packing has rebuilt the pages. A test that builds would restore them while others read.
  step 'build' node scripts/setup.mjs
fi
wait

node scripts/run-tests.ts $tier "$scratch/steps"
status=$?
[ $status -le 1 ] || stop "test.sh: the test run has ended with status $status."
exit $status
