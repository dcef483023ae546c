import { createHash } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
// The files are imported statically, because a dynamic import would need a second file in the
// bundles of users.
import { site } from './site.js';

/** A file of the console. */
export interface Asset {
  /** Media type. */
  readonly type: string;
  readonly gzipped: Uint8Array;
  /** Changes with the content. */
  readonly etag: string;
  /**
   * The hashes of the inline scripts of a page, in the form that a content security policy needs.
   */
  readonly scripts?: readonly string[];
}

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  svg: 'image/svg+xml',
  png: 'image/png',
  json: 'application/json',
};

let assets: ReadonlyMap<string, Asset> | undefined;

/** Returns the file at a path such as `/` or `/console.js`. The first call decodes all files. */
export function findAsset(path: string): Asset | undefined {
  assets ??= readAssets();
  return assets.get(path.endsWith('/') ? `${path}index.html` : path);
}

function readAssets(): ReadonlyMap<string, Asset> {
  const entries = Object.entries(site).map(([path, content]): [string, Asset] => {
    const type = TYPES[path.slice(path.lastIndexOf('.') + 1)] ?? 'application/octet-stream';
    const hash = createHash('sha256').update(content).digest('base64url').slice(0, 22);
    const gzipped = Buffer.from(content, 'base64');
    const scripts = path.endsWith('.html') ? scriptsIn(gunzipSync(gzipped).toString()) : [];
    return [path, { type, gzipped, etag: `"${hash}"`, scripts }];
  });
  return new Map(entries);
}

function scriptsIn(html: string): string[] {
  return [...html.matchAll(/<script>(.*?)<\/script>/gs)].map(
    ([, script]) => `sha256-${createHash('sha256').update(script!).digest('base64')}`,
  );
}
