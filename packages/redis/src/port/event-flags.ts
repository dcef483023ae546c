/** The kinds of events that `A` stands for. */
const ALL = 'g$lshzxetd';
/** The order in which Redis returns the flags. */
const ORDER = `A${ALL}nKEm`;
/** Flags may repeat. Reading megabytes of them would hold up the node. */
const MAX_FLAGS = 256;

const STRING_EVENTS = new Set(['set', 'incrby', 'incrbyfloat', 'append', 'setrange']);

/** Returns flags of `notify-keyspace-events` as Redis does, or undefined if they are invalid. */
export function normalizeFlags(text: string): string | undefined {
  if (text.length > MAX_FLAGS) return undefined;
  const flags = new Set(text);
  for (const flag of flags) if (!ORDER.includes(flag)) return undefined;
  const hasAll = flags.has('A') || [...ALL].every((flag) => flags.has(flag));
  if (hasAll) {
    for (const flag of `${ALL}n`) flags.delete(flag);
    flags.add('A');
  }
  return [...ORDER].filter((flag) => flags.has(flag)).join('');
}

/** Whether the flags ask for an event. */
export function includesEvent(flags: string, event: string): boolean {
  const kind = STRING_EVENTS.has(event) ? '$' : event === 'expired' ? 'x' : 'g';
  return flags.includes('A') || flags.includes(kind);
}
