import type { Address } from '@dle/net';

/** The node that a sentinel names as the master. */
export interface NamedMaster {
  readonly node: number;
  /** This counter rises with each change of the record. */
  readonly epoch: number;
}

/** What the leader stores about the master. */
export interface MasterRecord extends NamedMaster, Address {
  /** The names under which clients have asked for the master. */
  readonly names: readonly string[];
  /** Whether an operator has chosen this node. */
  readonly isChosen: boolean;
}

/** The Redis port of this node, as a sentinel. */
export interface Sentinel {
  /** Where clients reach the port. */
  readonly address: Address;
  /** Publishes `+switch-master` if the master has changed. */
  announce(): Promise<void>;
  /** Resolves when the node reaches a leader, and has answered the commands that waited for one. */
  whenFlowing(): Promise<unknown>;
}

/** Returns undefined if another member names no master. */
export function parseNamedMaster(sent: unknown): NamedMaster | undefined {
  const { node, epoch } = Object(sent) as NamedMaster;
  return Number.isInteger(node) && Number.isInteger(epoch) ? { node, epoch } : undefined;
}

export function parseMasterRecord(sent: unknown): MasterRecord | undefined {
  const { host, port, names } = Object(sent) as MasterRecord;
  const isValid = typeof host === 'string' && Number.isInteger(port) && Array.isArray(names);
  return isValid && parseNamedMaster(sent) ? (sent as MasterRecord) : undefined;
}
