import { DleError } from '@dle/common';
import type { DirectReads } from './direct-reads.js';

/** The node of a directory, which `open` gives to its client. It runs in one of their processes. */
export interface LocalNode {
  /**
   * Whether it runs in the thread of the client. Otherwise it may be of an older release, and its
   * process may end at any time.
   */
  readonly isHere: boolean;
  /** Reads its files while it runs elsewhere. @internal */
  readonly files?: DirectReads | undefined;
  /**
   * Returns the number for the ids of this client's sessions. The node ends them when no process
   * listens on `server` any more. That is a `net.Server`, but the types of this package do without
   * those of Node.
   */
  presence(): Promise<{ readonly mark: number; readonly server: object | undefined }>;
  /** Called when the client has closed its connections. The node ends the sessions that remain. */
  close(sessionsMayRemain: boolean): Promise<void>;
}

/** @throws DleError `DLE_INVALID_ARGUMENT` if the node in `directory` has other members */
export function refuseCluster(directory: string, addresses: readonly string[]): void {
  if (addresses.length <= 1) return;
  const message =
    `${directory} belongs to one of the ${addresses.length} nodes of a cluster: keep them running ` +
    `with dle-server, and open 'dle://${addresses.join(',')}'`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}
