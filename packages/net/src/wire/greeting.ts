import { DleError } from '@dle/common';
import { PROTOCOL_RANGE } from './limits.js';
import type { Control, Hello, Welcome } from './types.js';

/** Parses the control part of a hello. Throws DLE_BAD_FRAME if it is invalid. */
export function readHello(control: Control): Hello {
  const { protocol, role, lane } = control;
  if (!isRange(protocol)) throw bad('hello', 'protocol');
  if (role !== 'client' && role !== 'member') throw bad('hello', 'role');
  if (typeof lane !== 'string') throw bad('hello', 'lane');
  const hello = {
    protocol,
    role,
    lane,
    cluster: text(control.cluster, 'hello', 'cluster'),
    node: optionalInteger(control.node, 'hello', 'node'),
    instance: text(control.instance, 'hello', 'instance'),
    target: optionalInteger(control.target, 'hello', 'target'),
    level: optionalInteger(control.level, 'hello', 'level'),
    token: text(control.token, 'hello', 'token'),
  };
  return withoutUndefined(hello) as unknown as Hello;
}

/** Parses the control part of a welcome. Throws DLE_BAD_FRAME if it is invalid. */
export function readWelcome(control: Control): Welcome {
  const { protocol, others } = control;
  const node = optionalInteger(control.node, 'welcome', 'node');
  const instance = text(control.instance, 'welcome', 'instance');
  const cluster = text(control.cluster, 'welcome', 'cluster');
  const level = optionalInteger(control.level, 'welcome', 'level');
  if (typeof protocol !== 'number') throw bad('welcome', 'protocol');
  if (node === undefined) throw bad('welcome', 'node');
  if (instance === undefined) throw bad('welcome', 'instance');
  if (others !== undefined && !isTextList(others)) throw bad('welcome', 'others');
  return withoutUndefined({
    protocol,
    node,
    instance,
    cluster,
    level,
    others,
    era: optionalInteger(control.era, 'welcome', 'era'),
  }) as unknown as Welcome;
}

/**
 * Returns the highest protocol version that both sides support, for the welcome. `theirs` is the
 * range in their hello. Throws DLE_HELLO_REFUSED if there is none.
 */
export function commonProtocol(
  theirs: readonly [number, number],
  own: readonly [number, number] = PROTOCOL_RANGE,
): number {
  const highest = Math.min(theirs[1], own[1]);
  if (highest >= Math.max(theirs[0], own[0])) return highest;
  // Both sides read this message, so it must not say "this side".
  const older = theirs[1] < own[1] ? 'connects' : 'listens';
  throw new DleError(
    'DLE_HELLO_REFUSED',
    `there is no common protocol version: the side that connects speaks ${describeRange(theirs)}, the side ` +
      `that listens ${describeRange(own)}; update the side that ${older}`,
  );
}

function describeRange([lowest, highest]: readonly [number, number]): string {
  return lowest === highest ? `${lowest}` : `${lowest} to ${highest}`;
}

function isRange(value: unknown): value is readonly [number, number] {
  if (!Array.isArray(value) || value.length !== 2) return false;
  const [lowest, highest] = value;
  return Number.isSafeInteger(lowest) && Number.isSafeInteger(highest) && lowest <= highest;
}

function isTextList(value: unknown): boolean {
  return Array.isArray(value) && value.every((one) => typeof one === 'string');
}

function text(value: unknown, frame: string, field: string): string | undefined {
  if (value === undefined || typeof value === 'string') return value;
  throw bad(frame, field);
}

function optionalInteger(value: unknown, frame: string, field: string): number | undefined {
  if (value === undefined) return undefined;
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw bad(frame, field);
}

function withoutUndefined(fields: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

function bad(frame: string, field: string): DleError {
  return new DleError('DLE_BAD_FRAME', `the field '${field}' of a ${frame} is missing or invalid`);
}
