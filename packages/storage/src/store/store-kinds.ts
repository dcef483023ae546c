/** A store is standalone, read-only or replicated. Each kind refuses the calls of the others. */

import { DleError } from '@dle/common';
import type { GroupWriter } from './group-writer.js';
import type { ReplicatedParts, StandaloneParts, StoreParts } from './store-parts.js';

/** Also accepts a read-only store. */
export function standaloneOf({ standalone }: StoreParts): StandaloneParts {
  if (standalone !== undefined) return standalone;
  throw new DleError(
    'DLE_INVALID_ARGUMENT',
    'this call needs a standalone store, but the store is replicated',
  );
}

export function writableOf(parts: StoreParts): StandaloneParts {
  refuseReadOnly(parts);
  return standaloneOf(parts);
}

export function writerOf(parts: StoreParts): GroupWriter {
  refuseReadOnly(parts);
  if (parts.standalone !== undefined) return parts.standalone.writer;
  throw new DleError(
    'DLE_INVALID_ARGUMENT',
    'a replicated store accepts writes only through its consensus log',
  );
}

export function replicatedOf({ replicated }: StoreParts): ReplicatedParts {
  if (replicated !== undefined) return replicated;
  throw new DleError(
    'DLE_INVALID_ARGUMENT',
    'this call needs a replicated store, but the store is standalone',
  );
}

/** Throws `DLE_READ_ONLY`. */
export function refuseReadOnly({ log }: StoreParts): void {
  if (log.isReadOnly) log.checkWritable();
}
