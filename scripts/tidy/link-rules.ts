/** Checks the links of the docs, in the repository and in the published packages. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { readJson } from '../workspace.ts';
import { type Problem, packageOf, type Tree } from './tree.ts';

const LINK = /\]\(([^)\s]+)\)/g;
const ELSEWHERE = /^[a-z]+:/;
const MANUAL = /^docs\/.*\.md$|\/(?:FORMAT|INTERNALS)\.md$/;
/** npm always packs these files. */
const ALWAYS_PACKED = /^(?:README|LICENSE|package\.json)/;

export function* linkProblems(tree: Tree): Generator<Problem> {
  const anchors: Map<string, Set<string>> = new Map();
  for (const { path, lines } of tree.files.filter(({ path }) => path.endsWith('.md'))) {
    let isCode = false;
    for (const [index, text] of lines.entries()) {
      if (/^\s*```/.test(text)) isCode = !isCode;
      if (isCode) continue;
      for (const [, target = ''] of text.replace(/`[^`]*`/g, '').matchAll(LINK)) {
        const message = linkProblem(tree, path, target, anchors);
        if (message) yield { file: path, line: index + 1, message };
      }
    }
  }
}

/** @param anchors of the pages that were read so far */
function linkProblem(
  { root }: Tree,
  from: string,
  target: string,
  anchors: Map<string, Set<string>>,
): string | undefined {
  if (ELSEWHERE.test(target)) return undefined;
  const [file = '', anchor] = target.split('#');
  const path = file === '' ? from : posix.join(posix.dirname(from), file);
  if (!existsSync(join(root, path))) return `${target} leads nowhere: there is no ${path}`;
  const owner = owningPackage(root, from);
  // scripts/stage-package.ts adds these pages to the package.
  const isAdded = from === `${owner}/README.md` && MANUAL.test(path);
  if (
    owner !== undefined &&
    !isAdded &&
    isPacked(root, owner, from) &&
    !isPacked(root, owner, path)
  ) {
    return `${target} is not in the package ${owner || 'dle'}: its users cannot follow the link`;
  }
  if (anchor === undefined || !statSync(join(root, path)).isFile()) return undefined;
  if (!anchors.has(path)) anchors.set(path, anchorsOf(join(root, path)));
  return anchors.get(path)?.has(anchor) ? undefined : `${target}: there is no such heading`;
}

/**
 * Returns the folder of the published package that contains `path`. The package at the top has the
 * folder ''.
 */
function owningPackage(root: string, path: string) {
  const folder = packageOf(path) ?? '';
  const manifest = join(root, folder, 'package.json');
  return existsSync(manifest) && !readJson(manifest).private ? folder : undefined;
}

export function isPacked(root: string, owner: string, path: string) {
  const inside = posix.relative(owner, path);
  if (ALWAYS_PACKED.test(inside)) return true;
  const files: string[] = readJson(join(root, owner, 'package.json')).files ?? [];
  return files.some((entry) => {
    const pattern = entry.replace(/[.+]/g, '\\$&').replaceAll('*', '[^/]*');
    return new RegExp(`^${pattern}(?:/|$)`).test(inside);
  });
}

/** Returns the anchors of the headings of a page, as GitHub generates them. */
function anchorsOf(file: string) {
  const seen: Map<string, number> = new Map();
  const text = readFileSync(file, 'utf8').replace(/^\s*```[\s\S]*?^\s*```/gm, '');
  const anchors = [...text.matchAll(/^#+\s+(.+)$/gm)].map(([, heading = '']) => {
    const anchor = heading
      .trim()
      .toLowerCase()
      .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replace(/ /g, '-');
    const count = seen.get(anchor) ?? 0;
    seen.set(anchor, count + 1);
    return count === 0 ? anchor : `${anchor}-${count}`;
  });
  return new Set([...anchors, ...Array.from(text.matchAll(/<a id="([^"]+)"/g), ([, id]) => id)]);
}
