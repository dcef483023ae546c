import { randomUUID } from 'node:crypto';
import { DleError } from '@dle/common';
import type { Connection } from './connection.js';
import { Refused } from './replies.js';
import type { Report } from './report.js';
import { type Scope, targetOf } from './scope.js';

/**
 * Matches the fields of `INFO commandstats` for commands of functions and modules, which dle lacks.
 */
const MISSING_COMMAND = /^cmdstat_(fcall\w*|\w+\.\w+)$/;
const EVENTS = 'notify-keyspace-events';

/** The fields of `INFO`. */
export type Facts = ReadonlyMap<string, string>;

/**
 * The error for a source that cannot be followed at the moment. A restart or a failover causes
 * that, and it passes when they are over.
 */
export class SourceChanged extends DleError {
  constructor(message: string) {
    super('DLE_INVALID_ARGUMENT', message);
  }
}

/**
 * Returns the fields of `INFO`. It asks for each section separately, because Redis 6 takes only
 * one.
 */
export async function factsOf(server: Connection, ...sections: string[]): Promise<Facts> {
  const texts: string[] = [];
  for (const section of sections.length > 0 ? sections : ['all']) {
    texts.push(await server.require<string>(['INFO', section]));
  }
  return factsIn(texts.join('\n'));
}

export function factsIn(text: string): Facts {
  return new Map(Array.from(text.matchAll(/^([^:\r\n]+):(.*)$/gm), (line) => [line[1]!, line[2]!]));
}

/** Returns the databases of a server that have keys. */
export async function databasesOf(server: Connection): Promise<number[]> {
  const names = [...(await factsOf(server, 'keyspace')).keys()];
  return names.filter((name) => /^db\d+$/.test(name)).map((name) => Number(name.slice(2)));
}

export function hasKeys(facts: Facts): boolean {
  return [...facts.keys()].some((name) => /^db\d+$/.test(name));
}

/** Refuses a server that does not have all current keys. @throws DleError */
export function checkServer({ name }: Connection, facts: Facts): void {
  const mode = facts.get('redis_mode') ?? facts.get('server_mode');
  if (mode === 'cluster' || facts.get('cluster_enabled') === '1') {
    throw refusal(`${name} is in cluster mode, and has only a part of the keys: use one Redis`);
  }
  if (mode === 'sentinel') throw refusal(`${name} is a sentinel: name its master`);
  if (facts.get('master_sync_in_progress') === '1') {
    throw new SourceChanged(
      `${name} is a replica that still loads its keys: wait, or name its master`,
    );
  }
  if (facts.get('master_link_status') === 'down') {
    throw new SourceChanged(
      `${name} is a replica that has lost its master, so its keys are old: name the master`,
    );
  }
  if (facts.get('loading') === '1') throw new SourceChanged(`${name} still loads its keys: wait`);
  if (facts.has('shutdown_in_milliseconds')) throw new SourceChanged(`${name} is shutting down`);
}

/** Whether two ports of dle belong to one cluster. `CLIENT LIST` covers all its nodes. */
export async function isOneCluster(source: Connection, target: Connection): Promise<boolean> {
  const name = `dle-copier-${randomUUID()}`;
  const [, id] = await source.send([
    ['CLIENT', 'SETNAME', name],
    ['CLIENT', 'ID'],
  ]);
  return `${await target.send([['CLIENT', 'LIST', 'ID', `${id}`]])}`.includes(name);
}

/**
 * Notes in the report what the facts show will not be copied. With `countsKeys`, it also counts the
 * keys, because no snapshot will do that.
 */
export function survey(facts: Facts, scope: Scope, report: Report, countsKeys: boolean): void {
  if (Number(facts.get('number_of_functions')) > 0) report.leaveFunctions(scope);
  for (const [name, line] of facts) {
    const command = MISSING_COMMAND.exec(name)?.[1];
    if (command !== undefined) report.missingCommands.push(command.toUpperCase());
    if (!countsKeys || !/^db\d+$/.test(name)) continue;
    const database = Number(name.slice(2));
    const keys = Number(/\bkeys=(\d+)/.exec(line)?.[1] ?? 0);
    if (targetOf(scope, database) === undefined) {
      report.leave(scope, database, keys);
      continue;
    }
    report.total += keys;
    const hashes = /\b(?:subexpiry|keys_with_volatile_items)=(\d+)/.exec(line)?.[1];
    if (scope.match === undefined) report.expiringFields += Number(hashes ?? 0);
  }
}

/** Returns the policy of a server that evicts keys. */
export function evictionOf(facts: Facts): string | undefined {
  const policy = facts.get('maxmemory_policy');
  return Number(facts.get('maxmemory')) > 0 && policy !== 'noeviction' ? policy : undefined;
}

/**
 * Copies the setting for keyspace events to the target, unless that already has another one.
 * Returns a sentence for the user, if one is needed.
 */
export async function carryEvents(
  source: Connection,
  target: Connection,
  maySet: boolean,
): Promise<string | undefined> {
  const [wanted, has] = [await eventsOf(source), await eventsOf(target)];
  if (wanted === undefined) {
    return `The source hides its settings: if programs need key-space events, set ${EVENTS}`;
  }
  if ([...wanted].every((flag) => has?.includes(flag))) return undefined;
  if (maySet && has === '') {
    const [reply] = await target.send([['CONFIG', 'SET', EVENTS, wanted]]);
    if (!(reply instanceof Refused)) return `${EVENTS} is now ${wanted}, as in the source`;
  }
  return `The target lacks key-space events of the source: run CONFIG SET ${EVENTS} ${wanted}`;
}

async function eventsOf(server: Connection): Promise<string | undefined> {
  const [reply] = await server.retry(() => server.send([['CONFIG', 'GET', EVENTS]]));
  return Array.isArray(reply) ? reply[1] : undefined;
}

export function refusal(message: string): DleError {
  return new DleError('DLE_INVALID_ARGUMENT', message);
}
