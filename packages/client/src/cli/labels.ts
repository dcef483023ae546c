import type { KeyEntry } from '@dle/protocol';
import type { Change } from '../watch/watch.js';

/** Returns an entry or a change as a person sees it, with its label in place of the value. */
export function shown(found: KeyEntry | Change): {
  key: Uint8Array;
  value: Uint8Array | undefined;
} {
  return found.label === undefined ? found : { key: found.key, value: Buffer.from(found.label) };
}
