/**
 * The sessions that the heartbeat thread may renew while the leader is busy. Their ids are Latin-1
 * text.
 */
export interface SessionMirror {
  /** Changes nothing if the session is in the mirror already. */
  add(id: string): void;
  /**
   * Removes a session. Afterwards, `takeRenewed` includes every renewal of this session that can
   * still be acknowledged to a client.
   */
  delete(id: string): void;
  clear(): void;
  /** Returns the sessions that were renewed since the last call. */
  takeRenewed(): readonly string[];
}
