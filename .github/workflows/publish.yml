# Publishes all packages to npm for a tag such as v1.2.3. CONTRIBUTING.md lists the settings it needs.
name: Publish

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

concurrency:
  group: publish

jobs:
  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - name: Install the compiler for the arm64 addon
        run: |
          sudo apt-get update -q
          sudo apt-get install -q -y gcc-aarch64-linux-gnu
      - run: node scripts/setup.mjs
      # npm refuses the provenance of a package that does not name the repository that built it.
      - name: Name this repository in each package
        run: |
          url="git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
          npm pkg set repository.type=git "repository.url=$url"
          for folder in packages/* apps/*; do
            (cd "$folder" && npm pkg set repository.type=git "repository.url=$url" "repository.directory=$folder")
          done
      - run: node scripts/pack-release.ts "$GITHUB_REF_NAME" "$RUNNER_TEMP/release"
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: ${{ runner.temp }}/release
          if-no-files-found: error

  quick-tests:
    needs: pack
    uses: ./.github/workflows/quick-tests.yml

  all-tests:
    needs: pack
    uses: ./.github/workflows/all-tests.yml

  # Only this job can publish. It installs no dependencies and runs no script of a package.
  publish:
    needs: [quick-tests, all-tests]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: npm
    permissions:
      id-token: write
    steps:
      # Trusted publishing needs npm 11.5.1 or newer, which comes with Node 26.
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/download-artifact@v7
        with:
          name: release
      - name: Publish each package after its dependencies
        env:
          # Only for the first release of a package. After that, npm can trust this workflow.
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          if [ -n "$NPM_TOKEN" ]; then
            echo "//registry.npmjs.org/:_authToken=\${NPM_TOKEN}" >>~/.npmrc
          fi
          version=${GITHUB_REF_NAME#v}
          case $version in
            *-*) tag=next ;;
            *) tag=latest ;;
          esac
          while read -r name tarball; do
            # A second run publishes what the first one has left.
            if [ "$(npm view "$name@$version" version 2>/dev/null </dev/null)" = "$version" ]; then
              echo "$name@$version is published already"
            else
              npm publish "./$tarball" --provenance --access public --tag "$tag" </dev/null
            fi
          done <packages.txt
