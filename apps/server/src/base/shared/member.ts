/** A member of the cluster. */
export interface Member {
  readonly id: number;
  readonly instance: string;
  /** `host:port`, as the member advertises it. */
  readonly address: string;
}

/** A peer from the options: `host:port` or `id@host:port`. */
export interface PeerHint {
  readonly id?: number;
  readonly address: string;
}

/** Whether `value` is a list of members. It may come from a message or from the log. */
export function isMemberList(value: unknown): value is readonly Member[] {
  return Array.isArray(value) && value.every(isMember);
}

function isMember(value: unknown): value is Member {
  if (typeof value !== 'object' || value === null) return false;
  const { id, instance, address } = value as Partial<Member>;
  return Number.isSafeInteger(id) && typeof instance === 'string' && typeof address === 'string';
}
