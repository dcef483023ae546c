/** The kinds of events that `A` stands for. */
const ALL = 'g$lshzxetd';
/** The order in which Redis returns the flags. */
const ORDER = `A${ALL}nKEm`;
/**
 * The length of the flags is limited: flags may repeat, and megabytes of them would block the node.
 */
const MAX_FLAGS = 256;

/** The names of events by their flag. Others, such as `del`, have the flag `g`. */
const EVENTS = {
  $: 'set incrby incrbyfloat append setrange setbit pfadd',
  l: 'lpush rpush lpop rpop linsert lset lrem ltrim sortstore',
  s: 'sadd srem spop sinterstore sunionstore sdiffstore',
  h: 'hset hdel hincrby hincrbyfloat',
  z: `zadd zincr zrem zremrangebyscore zremrangebyrank zremrangebylex zpopmin zpopmax zunionstore
    zinterstore zdiffstore zrangestore georadiusstore geosearchstore`,
  t: `xadd xtrim xdel xsetid xgroup-create xgroup-setid xgroup-destroy xgroup-createconsumer
    xgroup-delconsumer`,
  x: 'expired',
};
const FLAG_OF_EVENT = new Map(
  Object.entries(EVENTS).flatMap(([flag, names]) =>
    names.split(/\s+/).map((name) => [name, flag] as const),
  ),
);

/** Returns flags of `notify-keyspace-events` in the order of Redis, or undefined if they are invalid. */
export function normalizeFlags(text: string): string | undefined {
  if (text.length > MAX_FLAGS) return undefined;
  const flags = new Set(text);
  for (const flag of flags) if (!ORDER.includes(flag)) return undefined;
  const hasAll = flags.has('A') || [...ALL].every((flag) => flags.has(flag));
  if (hasAll) {
    for (const flag of ALL) flags.delete(flag);
    flags.add('A');
  }
  return [...ORDER].filter((flag) => flags.has(flag)).join('');
}

/** Returns the flags as Redis shows them: next to `A`, the flag `n` is in effect but hidden. */
export function shownFlags(flags: string): string {
  return flags.replace('An', 'A');
}

/** Whether the flags ask for an event. */
export function includesEvent(flags: string, event: string): boolean {
  if (event === 'new') return flags.includes('n');
  return flags.includes('A') || flags.includes(FLAG_OF_EVENT.get(event) ?? 'g');
}
