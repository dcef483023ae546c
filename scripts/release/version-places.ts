/** Finds every place that names the version, for the command that sets it and for tidy. */

export const VERSION_FILE = 'packages/common/src/version.ts';

/** Each pattern matches only the version. */
const PLACES = [
  { file: /(?:^|\/)package\.json$/, version: /(?<=^ {2}"version": ")[^"]+/g },
  { file: /^packages\/common\/src\/version\.ts$/, version: /(?<=VERSION(?:: string)? = ')[^'+]+/g },
  // The name of the tarball in the manual, and the status in the README.
  {
    file: /(?<!^CHANGELOG)\.md$/,
    version: /(?<=\bdle-|^Version )\d+\.\d+\.\d+(?:-[\w.]+)?(?=\.tgz| \(\[changelog\])/g,
  },
];

/**
 * Returns the pattern of the version in the lines of a file, or undefined if the file names none.
 *
 * @param path relative to the top folder
 */
export function versionPattern(path: string) {
  return PLACES.find(({ file }) => file.test(path))?.version;
}
