/** Checks the names and the format of files. */
import { basename } from 'node:path';
import type { Problem, Tree } from './tree.ts';

const MAX_LINES = 400;
const MAX_COLUMNS = 100;
const CODE = /\.(?:ts|tsx|mjs|js|sh|c|h)$/;
const KEBAB_CASE = /^[a-z0-9]+(?:-[a-z0-9]+)*(?:\.[a-z0-9]+)+$/;
const FOLDER = /^[a-z0-9]+(?:-[a-z0-9]+)*$/;
/** Exceptions from kebab-case names. */
const NAMED_OTHERWISE = new Set(['scripts/run_cluster.sh']);
/** Comments do not count towards the length of a file. */
const COMMENT = /^\s*(?:\/?\*|\/\/)/;
/**
 * Long string literals may exceed the line length. They stay in one piece, so that they can be
 * searched for.
 */
const LITERAL = /['`"/].{40,}['`"/]/;
/** The words are split, so that this file does not match itself. */
const LEFTOVER = new RegExp(`\\b(?:${['TO' + 'DO', 'FIX' + 'ME', 'X' + 'XX'].join('|')})\\b`);

/** An object literal that is spread into another one. It hides wrong fields from the compiler. */
const PACKED_FIELDS = /^\s*\.\.\.\{.*\},$/;

/** Finds `pathname` of a module's URL, in which spaces and umlauts are still percent-encoded. */
const ENCODED_PATH = /import\.meta\.url\)\.pathname/;

/** A property test whose promise is dropped passes whatever it finds. */
const DROPPED_PROPERTY = /^\s*fc\.assert\(/;

export function* textProblems(tree: Tree): Generator<Problem> {
  for (const { path, lines } of tree.files) {
    for (const [index, text] of lines.entries()) {
      const leftover = LEFTOVER.exec(text)?.[0];
      if (leftover) {
        const message = `${leftover} is left: do it now, or file an issue`;
        yield { file: path, line: index + 1, message };
      }
      if (ENCODED_PATH.test(text)) {
        const message = 'fails in a folder with a space in its name: use fileURLToPath';
        yield { file: path, line: index + 1, message };
      }
      if (DROPPED_PROPERTY.test(text)) {
        const message = 'the test ends before this property is checked: add await';
        yield { file: path, line: index + 1, message };
      }
      if (CODE.test(path) && PACKED_FIELDS.test(text)) {
        const message = 'this spread only saves lines: write the fields in the object itself';
        yield { file: path, line: index + 1, message };
      }
      if (CODE.test(path) && text.length > MAX_COLUMNS && !LITERAL.test(text)) {
        const message = `${text.length} columns: break the line at ${MAX_COLUMNS}`;
        yield { file: path, line: index + 1, message };
      }
    }
    if (!CODE.test(path)) continue;
    const folders = path.split('/').slice(0, -1);
    const isNamedWell =
      KEBAB_CASE.test(basename(path)) && folders.every((name) => FOLDER.test(name));
    if (!isNamedWell && !NAMED_OTHERWISE.has(path)) {
      yield { file: path, line: 1, message: 'name it in kebab-case, like the files beside it' };
    }
  }
}

/**
 * Finds files that may have more than one job. These are warnings: one idea belongs in one file,
 * even if it is long.
 */
export function* longFiles(tree: Tree): Generator<Problem> {
  for (const { path, lines } of tree.files) {
    if (!CODE.test(path) || path.includes('/test/')) continue;
    const length = lines.filter((line) => !COMMENT.test(line)).length;
    if (length <= MAX_LINES) continue;
    const message = `${length} lines of code: split the file if it has more than one job`;
    yield { file: path, line: MAX_LINES + 1, message };
  }
}
