import type { Connection, Words } from './connection.js';
import { type Deadline, MAX_TIME_MS } from './entry.js';
import { Refused, type Reply } from './replies.js';

/**
 * The error in milliseconds that reading the source, and writing the target, may each add to an
 * expiry.
 */
export const SLACK_MS = 1_000;
const TTL_ATTEMPTS = 3;
/**
 * The time limit for the last attempt to read a `PTTL`: the five seconds by which an expiry may be
 * wrong, less the `SLACK_MS` of the target.
 */
const LAST_TTL_MS = 4_000;
const SLOW_TTL = new Refused('the server answers too slowly for an exact expiry: run again');

/**
 * An estimate of the wall clock of a server. It equals the clock of this machine until an
 * observation contradicts that.
 */
export class RemoteClock {
  /** The server's time of day at the moment when the monotonic clock of this process was 0. */
  offsetMs: number = Date.now() - performance.now();

  /**
   * Records that the server's clock showed `unixMs` at some time between `sentAt` and now. The
   * estimate moves only as far as needed to fit that, so a slow reply changes little.
   */
  observe(unixMs: number, sentAt: number): void {
    const [least, most] = [unixMs - performance.now(), unixMs + 1 - sentAt];
    this.offsetMs = Math.min(Math.max(this.offsetMs, least), most);
  }

  timeOf(deadline: Deadline): number {
    return Math.min(Math.ceil(deadline + this.offsetMs), MAX_TIME_MS);
  }
}

/**
 * Sends `commands`, a `PTTL` for each key, and the commands in `behind`. If the replies take long,
 * the remaining times are outdated, and the copied keys would expire late. The `PTTL`s and `behind`
 * are then sent again.
 */
export async function sendWithTtls(
  server: Connection,
  commands: readonly Words[],
  keys: Words,
  behind: readonly Words[] = [],
): Promise<[replies: Reply[], ttls: (number | Refused)[], behind: Reply[]]> {
  const tail = [...keys.map((key) => ['PTTL', key]), ...behind];
  let replies: Reply[] | undefined;
  for (let attempt = 1; ; attempt++) {
    const sentAt = performance.now();
    const all = await server.send(attempt === 1 ? [...commands, ...tail] : tail);
    const tookMs = performance.now() - sentAt;
    replies ??= all.splice(0, commands.length);
    const ttls = all.splice(0, keys.length) as (number | Refused)[];
    const expires = (ttl: number | Refused): boolean => typeof ttl === 'number' && ttl >= 0;
    const isLast = attempt === TTL_ATTEMPTS;
    if (tookMs < (isLast ? LAST_TTL_MS : SLACK_MS) || !ttls.some(expires)) {
      return [replies, ttls, all];
    }
    if (isLast) return [replies, ttls.map((ttl) => (expires(ttl) ? SLOW_TTL : ttl)), all];
  }
}
