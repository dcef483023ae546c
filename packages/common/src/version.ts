/**
 * The version of all packages. It is not read from a package.json, because a bundled application
 * has none, or one with its own version.
 */
export const VERSION = '0.1.0';

/**
 * The version that a node reports. The number after `+` tells apart builds that were given out
 * with the same `VERSION`. The first three had none.
 */
export const BUILD_VERSION: string = `${VERSION}+4`;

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
