/**
 * The version of all packages. It is not read from a package.json, because a bundled application
 * has none, or one with its own version. `scripts/set-version.ts` writes both constants.
 */
export const VERSION = '0.9.0';

/**
 * The version that a node reports. A build that is given out between two releases has a number
 * after `+`, so that `dle upgrade` tells it from the release.
 */
export const BUILD_VERSION: string = '0.9.0';

/** Orders versions such as `0.2.0-rc.1`, `0.2.0`, `0.2.0+4` and `0.10.0`, as `sort` expects. */
export function compareVersions(one: string, other: string): number {
  const [own, others] = [partsOf(one), partsOf(other)];
  const orders = own.map((part, at) => part.localeCompare(others[at]!, 'en', { numeric: true }));
  return orders.find((order) => order !== 0) ?? 0;
}

/** Returns the parts of a version, the most significant first. */
function partsOf(version: string): string[] {
  const [, release = '', preview, build = ''] = /^([^-+]*)(-[^+]*)?(.*)$/s.exec(version)!;
  return [release, preview === undefined ? '1' : '0', preview ?? '', build];
}
