/** The node that a sentinel names as the master. */
export interface NamedMaster {
  readonly node: number;
  /** This counter rises with each change of the master. */
  readonly epoch: number;
}

/** The Redis port of this node, as a sentinel. */
export interface Sentinel {
  /** Undefined until a client has asked a sentinel. */
  readonly master: NamedMaster | undefined;
  /** Makes this node the master, if the sentinels name a master at all and this node can serve. */
  claimMaster(): void;
}

/** Returns undefined if another member names no master. */
export function parseNamedMaster(sent: unknown): NamedMaster | undefined {
  const { node, epoch } = Object(sent) as NamedMaster;
  return Number.isInteger(node) && Number.isInteger(epoch) ? { node, epoch } : undefined;
}
