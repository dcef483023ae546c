import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { DleError } from '@dle/common';
import { isAddress } from '@dle/net/internal';
import { namesNodes } from './names-nodes.js';

/** What `open` is given: the nodes of a cluster, or the absolute path of a directory. */
export type Place = { readonly endpoints: readonly string[] } | { readonly directory: string };

const DEFAULT_PORT = 9001;
const FORMS =
  "write a directory, such as './data', or a cluster, such as 'dle://dle-1,dle-2,dle-3'";
/** A single letter is a drive of Windows. */
const SCHEME = /^([a-z][a-z\d+.-]+):\/\//i;

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function parsePlace(given: string | URL): Place {
  const text = typeof given === 'string' ? given : given?.href;
  if (typeof text !== 'string' || text.trim() === '')
    throw invalid(`${inspect(given)} is no place`);
  // Files of variables leave blanks and quotes, and a cluster must never be taken for a directory.
  const bare = text.replace(/^[\s"']+|[\s"']+$/g, '');
  const scheme = SCHEME.exec(bare)?.[1]?.toLowerCase();
  if (scheme === 'dle') return { endpoints: endpointsIn(bare.slice('dle://'.length)) };
  if (scheme === 'file') return { directory: pathOf(bare) };
  // The rest of such a URL may be a password.
  if (scheme !== undefined) throw invalid(`dle cannot open ${scheme}://`);
  if (namesNodes(bare) || bare.split(',').some((part) => isAddress(part.trim()))) {
    throw invalid(`'${bare}' looks like the address of a node`);
  }
  if (bare === ':memory:') throw invalid('dle has no database in memory');
  return { directory: resolve(text) };
}

function pathOf(url: string): string {
  try {
    return resolve(fileURLToPath(url));
  } catch {
    throw invalid(`'${url}' names no directory of this machine`);
  }
}

function endpointsIn(list: string): string[] {
  if (/[@?#]/.test(list)) {
    const message =
      'open: the address of a cluster has only its nodes. Pass a token and certificates as ' +
      'options, or in DLE_TOKEN and DLE_TLS_CA';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  return list
    .replace(/\/$/, '')
    .split(',')
    .map((part) => {
      const node = part.trim();
      const address = /:\d+$/.test(node) ? node : `${node}:${DEFAULT_PORT}`;
      if (!isAddress(address)) throw invalid(`'${node}' is not the address of a node`);
      return address;
    });
}

function invalid(what: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', `open: ${what}: ${FORMS}`);
}
