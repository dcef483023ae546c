/** Checks what every package needs to be published and used. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readJson } from '../workspace.ts';
import type { Problem, Tree } from './tree.ts';

const FIELDS = ['version', 'description', 'license', 'type', 'engines', 'exports', 'files'];
const ERROR_CODES = 'packages/common/src/errors.ts';
const ERROR_PAGE = 'docs/errors.md';

export function* packageProblems(tree: Tree): Generator<Problem> {
  yield* manifestProblems(tree);
  yield* topProblems(tree);
  yield* errorCodeProblems(tree);
}

function* manifestProblems({ root, packages }: Tree): Generator<Problem> {
  for (const { folder, manifest } of packages) {
    const file = `${folder}/package.json`;
    for (const field of FIELDS.filter((field) => manifest[field] === undefined)) {
      yield { file, line: 1, message: `no "${field}": add it, as in the other packages` };
    }
    if (manifest.exports?.['.'] && manifest.exports['.'].types === undefined) {
      const message = 'exports "." without "types": its users get no types; put them first';
      yield { file, line: 1, message };
    }
    if (!existsSync(join(root, folder, 'README.md'))) {
      const message = `no README.md beside it: say what ${manifest.name} is, and how to use it`;
      yield { file, line: 1, message };
    }
  }
}

/**
 * Checks the package `dle` in the package.json at the top. It contains the published packages, so
 * it needs all their dependencies. Those that it bundles are `devDependencies`.
 */
function* topProblems({ root, packages }: Tree): Generator<Problem> {
  const file = 'package.json';
  const published = packages.filter(({ manifest }) => !manifest.private);
  if (!existsSync(join(root, file)) || published.length === 0) return;
  const top = readJson(join(root, file));
  const wanted = new Map(
    published
      .flatMap(({ manifest }) => Object.entries(manifest.dependencies ?? {}))
      .filter(([name]) => !name.startsWith('@dle/')),
  );
  for (const name of new Set([...wanted.keys(), ...Object.keys(top.dependencies ?? {})])) {
    const [here, there] = [
      top.dependencies?.[name] ?? top.devDependencies?.[name],
      wanted.get(name),
    ];
    if (here === there) continue;
    const message = `${name} is ${here ?? 'missing'} here, but ${there ?? 'missing'} in the packages`;
    yield { file, line: 1, message };
  }
}

/** Finds error codes without an explanation in the docs. */
function* errorCodeProblems({ root, files }: Tree): Generator<Problem> {
  const source = files.find(({ path }) => path === ERROR_CODES);
  const page = join(root, ERROR_PAGE);
  const described = existsSync(page) ? readFileSync(page, 'utf8') : '';
  for (const [index, text] of (source?.lines ?? []).entries()) {
    const code = /^\s*\| '(DLE_[A-Z_]+)'/.exec(text)?.[1];
    if (code && !described.includes(`\n## ${code}\n`)) {
      const message = `${code} has no heading in ${ERROR_PAGE}: say what it means and what to do`;
      yield { file: ERROR_CODES, line: index + 1, message };
    }
  }
}
