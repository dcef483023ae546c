/** What the benchmarks of the Redis port share. */

/**
 * Settings with which Redis flushes each write before its reply, as dle does, and never rewrites
 * its append-only file.
 */
export const DURABLE: readonly string[] = [
  ...['--appendonly', 'yes', '--appendfsync', 'always'],
  ...['--auto-aof-rewrite-percentage', '0'],
];
export const CONNECTIONS = 50;
export const MEMBER: string = 'v'.repeat(20);
export const TEN_CALLS = `for at = 1, 5 do
  redis.call('HINCRBY', KEYS[1], at, 1)
  redis.call('HGET', KEYS[1], at)
end`;

export const JOBS = 'BullMQ jobs';

/** Whether the run is so short that it is only a test of the benchmark itself, with one round. */
export function isTrial(operations: number): boolean {
  return operations < 5_000;
}
