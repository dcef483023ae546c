import { checkOptions, type OptionNames } from '@dle/common';
import { TransferWindow } from '@dle/common/internal';
import {
  type BackupPart,
  type BackupRequest,
  backupRequest,
  noteBackupRequest,
  parseBackupPart,
  parseChangeResult,
} from '@dle/protocol';
import { CALL_OPTIONS, type CallOptions } from '../base/client-options.js';
import { releaseCursor } from '../kv/pages.js';
import type { Calls, Request } from '../transport/calls.js';
import type { NodeConnection } from '../transport/node-connection.js';
import { type Route, routeTo } from '../transport/route.js';

/** Options of `backup`. */
export interface BackupOptions extends CallOptions {
  /** Address (`host:port`) of the node to ask. Default: any node. */
  readonly endpoint?: string | undefined;
  /** Continues a backup after the last received part: the part's cursor and its last key. */
  readonly from?: { readonly cursor: string; readonly after: Uint8Array } | undefined;
}

const OPTIONS: OptionNames<BackupOptions> = { ...CALL_OPTIONS, endpoint: true, from: true };

/** Bytes of records in a part. Memory holds the parts of one `TransferWindow`. */
const PART_BYTES: number = 1024 * 1024;

/** A part of a backup, with the address of the node that sent it. */
export interface ReadPart extends BackupPart {
  readonly endpoint: string;
}

interface Answered {
  readonly part: BackupPart;
  readonly connection: NodeConnection;
}

/**
 * Returns the state of the cluster at one moment, part by part from one node. While the caller uses
 * a part, the next ones are being fetched. Every part can be requested again, so a backup survives
 * a lost connection.
 *
 * @throws DleError `DLE_CURSOR_LOST`: the node no longer holds the state; start the backup again
 */
export async function* readBackup(
  calls: Calls,
  options: BackupOptions = {},
): AsyncGenerator<ReadPart, void, undefined> {
  checkOptions(options, OPTIONS, 'backup');
  const { endpoint, from } = options;
  const { pool, keepAlive, clock } = calls.components;
  const acquired = endpoint === undefined ? undefined : pool.acquire(endpoint, false);
  let route = acquired === undefined ? pool.endpointRoute : routeTo(acquired.connection);
  const window = new TransferWindow();
  /** The answers for the parts after `last`, in order. */
  const ahead: Promise<Answered>[] = [];
  const askNext = (cursor: string | undefined, after: Uint8Array | undefined): void => {
    const askedAt = clock.now();
    const answer = ask(calls, route, { cursor, after, skip: ahead.length }, options);
    // The loop reports an error when it reaches this part.
    answer.then(
      () => window.answered(clock.now() - askedAt),
      () => undefined,
    );
    ahead.push(answer);
  };
  let last: Answered | undefined;
  try {
    askNext(from?.cursor, from?.after);
    do {
      // Parts that have arrived must not outlast an abort. A new request fails with its error.
      if (last !== undefined && options.signal?.aborted) {
        ahead.length = 0;
        askNext(last.part.cursor, last.part.next);
      }
      last = await ahead.shift()!;
      const { part, connection } = last;
      route = routeTo(connection);
      // The part that the caller uses counts, so that a slow link carries one part at a time.
      const wanted = Math.min(window.size - 1, (part.maxSkip ?? 0) + 1);
      while (part.next !== undefined && ahead.length < wanted) askNext(part.cursor, part.next);
      yield { ...part, endpoint: connection.address };
    } while (last.part.next !== undefined);
  } finally {
    const isOver = last !== undefined && last.part.next === undefined;
    if (isOver) releaseCursor(last!.connection, last!.part.cursor);
    await keepAlive.hold(Promise.resolve(acquired?.release()));
  }
}

/** Stores the time of a verified backup in the cluster. */
export async function noteBackup(calls: Calls, verifiedAt: number): Promise<void> {
  const envelope = noteBackupRequest(verifiedAt);
  await calls.perform(
    {
      name: 'report of a backup',
      envelope,
      idempotent: true,
      parse: ({ control }) => parseChangeResult(control),
    },
    undefined,
  );
}

function ask(
  calls: Calls,
  route: Route,
  place: Pick<BackupRequest, 'cursor' | 'after' | 'skip'>,
  options: CallOptions,
): Promise<Answered> {
  const request: Request<Answered> = {
    name: 'backup',
    envelope: backupRequest({ ...place, maxBytes: PART_BYTES }),
    idempotent: true,
    route,
    parse: ({ control, raw }, connection) => ({ part: parseBackupPart(control, raw), connection }),
    // Each attempt at the first part opens a snapshot, which keeps files on the disk of its node.
    late: ({ control: { cursor } }, connection) => {
      if (place.cursor === undefined && typeof cursor === 'string') {
        releaseCursor(connection, cursor);
      }
    },
  };
  return calls.run('backup', undefined, () => calls.perform(request, options));
}
