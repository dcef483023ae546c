import { type Clock, DleError, type Logger, SeededRandom } from '@dle/common';
import { latin1, timeOfDayOn } from '@dle/common/internal';
import { compileAhead, compiled, isError } from '@dle/redis/internal';
import type { Coordinator } from '../coordination/coordinator.js';
import type { KeyState } from '../keyspace/key-state.js';
import { RedisKeyspace } from '../redis-steps/redis-keyspace.js';

/** The start of a node spends about this many milliseconds at most on the warm-up. */
const BUDGET_MS = 20;
/** The rest of the warm-up begins after this delay, when the first clients have been answered. */
const REST_AFTER_MS = 100;

/** The warm-up script has each kind of statement and expression that libraries commonly use. */
const SCRIPT = `
--[[ Runs the commands in ARGV[1] on the key, and returns their replies. ]]
local call, key = redis.call, KEYS[1]
local function split(line, ...)
  local words, from = {...}, 1
  while from <= #line do
    local to = string.find(line, ' ', from, true) or #line + 1
    words[#words + 1] = string.sub(line, from, to - 1)
    from = to + 1
  end
  table.insert(words, 2, key)
  return words
end
local options = cmsgpack.unpack(cmsgpack.pack({name = "a", 1.5, true, ['at'] = -2 ^ 40}))
options.data = cjson.decode(cjson.encode({options.name, tonumber('7') * 2 / 1 % 8}))
local replies = {}
for _, line in ipairs(cjson.decode(ARGV[1])) do
  local reply = call(unpack(split(line)))
  if type(reply) == 'table' and not reply.ok then
    for at = 1, #reply, 2 do reply[at] = tostring(reply[at]) .. '' end
  elseif reply == nil or reply ~= reply then
    break
  else
    for name in pairs(options) do options[name] = math.max(0, #line:lower()) > 0 end
  end
  table.insert(replies, reply)
end
return replies`;

/** One run for each data type, with the commands that queues, locks and rate limits call most. */
const RUNS = [
  ['HSET a 1 b 2', 'HMSET c 3', 'HINCRBY a 1', 'HGET a', 'HMGET a d', 'HEXISTS a', 'HGETALL'],
  ['ZADD 1 a 2 b', 'ZSCORE a', 'ZRANGEBYSCORE 0 9 LIMIT 0 1', 'ZRANGE 0 0', 'ZREM a', 'ZPOPMIN'],
  ['LPUSH a b', 'RPUSH c', 'LLEN', 'LRANGE 0 -1', 'RPOPLPUSH other', 'LREM 1 a'],
  ['XADD MAXLEN ~ 100 * a 1', 'XADD * b 2', 'XTRIM MAXLEN ~ 100'],
  ['SET 1 PX 1000', 'GET', 'INCR', 'PEXPIRE 1000', 'PTTL', 'EXISTS', 'DEL'],
  ['SADD a b', 'SMEMBERS', 'SCARD', 'SREM a'],
];

const NO_KEYS: KeyState = {
  read: () => undefined,
  view: () => undefined,
  locate: () => undefined,
  keysInOrder: () => [],
  isDeleted: () => false,
  keyCount: () => 0,
  scriptCount: 0,
  mayHaveLifetimes: false,
};

export interface WarmUpComponents {
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Runs a script before clients do. V8 compiles a function and learns its types at the first call,
 * which makes the first script several times slower than the second. The runs begin without keys,
 * and their changes are thrown away.
 */
export class WarmUp {
  readonly #components: WarmUpComponents;
  readonly #redisVersion: string;
  #leftMs = BUDGET_MS;
  #cancelTimer: (() => void) | undefined;

  constructor(components: WarmUpComponents, redisVersion: string) {
    this.#components = components;
    this.#redisVersion = redisVersion;
  }

  /** Loads Lua and its compiler, which needs no data. */
  compile(): void {
    const now = timeOfDayOn(this.#components.clock);
    this.#attempt(() => compileAhead(Buffer.from(SCRIPT), this.#redisVersion, now));
  }

  /** Runs the script, as far as the start can wait for it. The other runs follow one by one. */
  run(coordinator: Coordinator): void {
    const runs = [...RUNS];
    const next = (): void => this.#attempt(() => this.#runOnce(coordinator, runs.shift()!));
    while (runs.length > 0 && this.#leftMs > 0) next();
    const { size } = compiled;
    const later = (ms: number): void => {
      if (runs.length === 0) return;
      this.#cancelTimer = this.#components.clock.setTimer(() => {
        // The warm-up stops once clients run scripts, because it would only delay them.
        if (compiled.size !== size) return;
        next();
        later(1);
      }, ms);
    };
    later(REST_AFTER_MS);
  }

  close(): void {
    this.#cancelTimer?.();
  }

  /** Runs a part of the warm-up. A failure is only logged, because a node can serve without it. */
  #attempt(work: () => void): void {
    const { clock, logger } = this.#components;
    const beganAt = clock.now();
    try {
      work();
    } catch (err) {
      logger.warn({ err }, 'the warm-up for scripts has failed, so the first scripts are slower');
    }
    this.#leftMs -= clock.now() - beganAt;
  }

  #runOnce(coordinator: Coordinator, lines: readonly string[]): void {
    const words = ['EVAL', SCRIPT, '1', 'key', JSON.stringify(lines)];
    const commands = [words.map((word) => Buffer.from(word))];
    const keyspace = new RedisKeyspace(
      coordinator.appliedKeys(coordinator.ownTime(), NO_KEYS),
      undefined,
      { random: new SeededRandom(0), redisVersion: this.#redisVersion },
      { dayClock: coordinator.clock.day, countSubscribers: () => 0 },
    );
    const reply = keyspace.run({ commands, isTransaction: false, watches: [] }, 2);
    if (isError(reply)) throw new DleError('DLE_INTERNAL', latin1(reply));
  }
}
