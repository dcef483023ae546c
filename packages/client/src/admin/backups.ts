import { checkOptions, type OptionNames } from '@dle/common';
import {
  type BackupPart,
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

export interface BackupOptions extends CallOptions {
  /** Address (`host:port`) of the node to ask. Default: any node. */
  readonly endpoint?: string | undefined;
  /** Continues a backup after the last received part: the part's cursor and its last key. */
  readonly from?: { readonly cursor: string; readonly after: Uint8Array } | undefined;
}

const OPTIONS: OptionNames<BackupOptions> = { ...CALL_OPTIONS, endpoint: true, from: true };

/** Bytes of records in a part. Memory holds at most about two parts. */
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
 * a part, the next one is being fetched. Every part can be requested again, so a backup survives a
 * lost connection.
 *
 * @throws DleError `DLE_CURSOR_LOST`: the node no longer holds the state; start the backup again
 */
export async function* readBackup(
  calls: Calls,
  options: BackupOptions = {},
): AsyncGenerator<ReadPart, void, undefined> {
  checkOptions(options, OPTIONS, 'backup');
  const { endpoint, from } = options;
  const { pool, keepAlive } = calls.components;
  const acquired = endpoint === undefined ? undefined : pool.acquire(endpoint, false);
  let route = acquired === undefined ? pool.endpointRoute : routeTo(acquired.connection);
  let next: Promise<Answered> | undefined;
  let last: Answered | undefined;
  try {
    next = ask(calls, route, from?.cursor, from?.after, options);
    while (next !== undefined) {
      last = await next;
      const { part, connection }: Answered = last;
      route = routeTo(connection);
      next = part.next && ask(calls, route, part.cursor, part.next, options);
      // The loop awaits the promise, and reports its error, after this part.
      next?.catch(() => undefined);
      yield { ...part, endpoint: connection.address };
    }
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
  cursor: string | undefined,
  after: Uint8Array | undefined,
  options: CallOptions,
): Promise<Answered> {
  const request: Request<Answered> = {
    name: 'backup',
    envelope: backupRequest({ cursor, after, maxBytes: PART_BYTES }),
    idempotent: true,
    route,
    parse: ({ control, raw }, connection) => ({ part: parseBackupPart(control, raw), connection }),
  };
  return calls.run('backup', undefined, () => calls.perform(request, options));
}
