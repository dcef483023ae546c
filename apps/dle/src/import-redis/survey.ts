import { DleError } from '@dle/common';
import type { Connection } from './connection.js';
import type { Report } from './report.js';

export const DATABASES = 16;

/** The commands of functions and modules, as `INFO` counts their calls. */
const MISSING_COMMAND = /^cmdstat_(fcall\w*|\w+\.\w+)$/;

/** One database to copy. */
export interface Move {
  readonly from: number;
  readonly to: number;
}

/** The fields of `INFO`. */
type Facts = ReadonlyMap<string, string>;

/**
 * Checks both servers, and returns the databases to copy: `only`, or else all that have keys. Notes
 * in the report what is known to stay behind.
 *
 * @throws DleError
 */
export async function survey(
  source: Connection,
  target: Connection,
  only: Move | undefined,
  report: Report,
): Promise<Move[]> {
  const facts = await factsOf(source, 'all');
  checkSource(source, facts);
  if (!(await factsOf(target, 'server')).has('dle_version')) {
    throw refusal(`${target.name} is not dle: name the --redis-port of a node`);
  }
  const moves = only === undefined ? [] : [only];
  for (const [name, line] of facts) {
    const command = MISSING_COMMAND.exec(name)?.[1];
    if (command !== undefined) report.missingCommands.push(command.toUpperCase());
    if (!/^db\d+$/.test(name)) continue;
    const from = Number(name.slice(2));
    const keys = Number(/\bkeys=(\d+)/.exec(line)?.[1] ?? 0);
    if (only !== undefined && only.from !== from) {
      report.otherKeys += keys;
    } else if (only === undefined && from >= DATABASES) {
      const advice = `end the source's URL with /${from}, and the target's with a free database`;
      report.skip(`dle has no database ${from}: ${advice}`, keys);
    } else {
      if (only === undefined) moves.push({ from, to: from });
      report.total += keys;
      const hashes = /\b(?:subexpiry|keys_with_volatile_items)=(\d+)/.exec(line)?.[1];
      report.expiringFields += Number(hashes ?? 0);
    }
  }
  return moves;
}

function checkSource({ name }: Connection, facts: Facts): void {
  // This also finds a source that is the target, under another name or at another node.
  if (facts.has('dle_version')) {
    throw refusal(`${name} is dle itself: name the Redis first, and then dle`);
  }
  const mode = facts.get('redis_mode') ?? facts.get('server_mode');
  if (mode === 'cluster' || facts.get('cluster_enabled') === '1') {
    throw refusal(
      `${name} is in cluster mode, and has only a part of the keys: move them to one Redis first`,
    );
  }
  if (mode === 'sentinel') throw refusal(`${name} is a sentinel: name its master`);
  if (facts.get('master_sync_in_progress') === '1') {
    throw refusal(`${name} is a replica that still loads its keys: wait, or name its master`);
  }
}

async function factsOf(server: Connection, section: string): Promise<Facts> {
  const text = await server.require<string>(['INFO', section]);
  return new Map(Array.from(text.matchAll(/^([^:\r\n]+):(.*)$/gm), (line) => [line[1]!, line[2]!]));
}

function refusal(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
