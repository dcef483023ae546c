/** What `bench redis` and `bench compare` both send. */

export const CONNECTIONS = 50;
export const MEMBER: string = 'v'.repeat(20);
export const TEN_CALLS = `for at = 1, 5 do
  redis.call('HINCRBY', KEYS[1], at, 1)
  redis.call('HGET', KEYS[1], at)
end`;
