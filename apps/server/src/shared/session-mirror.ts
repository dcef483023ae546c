/**
 * The sessions that the thread for beats may renew while the leader is busy. Ids are text in
 * Latin-1.
 */
export interface SessionMirror {
  /** Changes nothing if the session is in the mirror already. */
  add(id: string): void;
  /** Afterwards, `takeRenewed` has every renewal of the session that a client can hear of. */
  delete(id: string): void;
  clear(): void;
  /** Returns the sessions that were renewed since the last call. */
  takeRenewed(): readonly string[];
}
