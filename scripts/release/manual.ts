/** Gives a package the pages of the repository that its README links to. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';

/** Code comes first, so that nothing in it counts as a link. */
const CODE_OR_LINK =
  /^```.*?^```|`[^`]*`|!?\[((?:`[^`]*`|[^[\]`])*)\]\((?![a-z]+:)([^)\s#]+)(#[^)\s]*)?\)/gms;

/**
 * Writes the README of a package into `destination`, and the pages and their pictures into its
 * folder `manual`. Their links to further pages become text that says where to find those.
 *
 * @param root the top folder of the repository
 * @param folder of the package, such as `packages/net`
 * @param isPacked whether the package has this file anyway
 */
export function writeManual(
  root: string,
  folder: string,
  destination: string,
  isPacked: (path: string) => boolean,
) {
  const readme = `${folder}/README.md`;
  const placeOf = (path: string) =>
    isPacked(path) ? posix.relative(folder, path) : `manual/${path}`;
  const files = new Set([readme]);
  for (const file of files) {
    const relink: (whole: string, text: string, target?: string, anchor?: string) => string = (
      whole,
      text,
      target,
      anchor = '',
    ) => {
      if (target === undefined) return whole;
      const path = posix.join(posix.dirname(file), target);
      const mark = whole.startsWith('!') ? '!' : '';
      if (!isPacked(path)) {
        if (file === readme || mark) files.add(path);
        if (!files.has(path)) return `${text} (in the manual of the package \`dle\`)`;
      }
      return `${mark}[${text}](${posix.relative(posix.dirname(placeOf(file)), placeOf(path))}${anchor})`;
    };
    const content = readFileSync(join(root, file));
    const copy = join(destination, placeOf(file));
    mkdirSync(dirname(copy), { recursive: true });
    writeFileSync(
      copy,
      file.endsWith('.md') ? String(content).replace(CODE_OR_LINK, relink) : content,
    );
  }
}
