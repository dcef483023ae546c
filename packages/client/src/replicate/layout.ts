/** The keys of a replicated machine and their values, as in packages/protocol/FORMAT.md. */

import { DleError, type StoredBytes } from '@dle/common';
import { bytesOf, latin1, readUint64, storedView, writeUint64 } from '@dle/common/internal';
import { sortable } from '@dle/protocol/internal';
import { changedKeysError, stoppedError } from './replica-errors.js';

/** The value of the key `id`. */
export const FORMAT = '1';
const MAX_NAME_BYTES = 256;
const DIGITS = 16;

/**
 * The position of a group in the log: the end of its key, `BASE/REVISION`. Places compare as text.
 * The base is 0 unless the keys were loaded from a dump. It then makes new commands sort after the
 * loaded ones, whose revisions come from another cluster.
 */
export type Place = string;

/** The place before the first command. */
export const START: Place = '';

export function placeOf(base: number, revision: number): Place {
  return `${sortable(base)}/${sortable(revision)}`;
}

export function baseOf(place: Place): number {
  return Number(place.slice(0, DIGITS));
}

/** Returns the revision that the application sees. It rises with the place. */
export function revisionOf(place: Place): number {
  return baseOf(place) + Number(place.slice(DIGITS + 1));
}

export function isPlace(text: unknown): text is Place {
  return typeof text === 'string' && /^(?:\d{16}\/\d{16})?$/.test(text);
}

/** Returns the value that `applied` would have in the same log before its first command. */
export function originOf(applied: string): string {
  return applied.slice(0, applied.lastIndexOf('/', applied.lastIndexOf('/') - 1) + 1) + START;
}

export class MachineKeys {
  readonly prefix: string;
  /**
   * The prefix of the reports. It and `differs` sort before `head`.
   */
  readonly answers: string;
  readonly answersEnd: string;
  readonly differs: string;
  readonly head: string;
  readonly id: string;
  readonly log: string;
  /** The exclusive upper bound of the keys of the log. */
  readonly logEnd: string;
  readonly parts: string;
  readonly partsEnd: string;
  readonly skip: string;
  readonly unsaved: string;
  /** The name of the lock of the replica that writes a snapshot. */
  readonly lock: string;
  readonly #logBytes: number;

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(name: string) {
    const isText = typeof name === 'string' && name !== '' && !name.includes('/');
    if (!isText || bytesOf(name, 'name').length > MAX_NAME_BYTES) {
      const message = `the name of a machine must be text of 1 to ${MAX_NAME_BYTES} bytes without a slash`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    this.prefix = `machine/${name}/`;
    this.answers = `${this.prefix}answers/`;
    this.answersEnd = `${this.prefix}answers0`;
    this.differs = `${this.prefix}differs`;
    this.head = `${this.prefix}head`;
    this.id = `${this.prefix}id`;
    this.log = `${this.prefix}log/`;
    this.logEnd = `${this.prefix}log0`;
    this.parts = `${this.prefix}part/`;
    this.partsEnd = `${this.prefix}part0`;
    this.skip = `${this.prefix}skip`;
    this.unsaved = `${this.prefix}unsaved`;
    this.lock = `${this.prefix}writer`;
    this.#logBytes = bytesOf(this.log, 'name').length;
  }

  /** Returns the key to which `append` adds the revision. */
  appendTo(base: number): string {
    return `${this.log}${sortable(base)}/`;
  }

  /** Returns the place of a key of the log. @throws DleError `DLE_COPY_STOPPED` */
  placeIn(key: Uint8Array): Place {
    const place = latin1(key.subarray(this.#logBytes));
    if (isPlace(place) && place !== START) return place;
    throw changedKeysError();
  }

  part(snapshot: string, number: number): string {
    return `${this.parts}${snapshot}/${sortable(number)}`;
  }
}

/** Describes the newest complete snapshot. */
export interface Head {
  /** The id in the keys of the snapshot's parts. */
  readonly id: string;
  /** The place of the last group that the snapshot contains. */
  readonly place: Place;
  /** Commands before this place may be deleted. It is the place of the previous snapshot. */
  readonly floor: Place;
  readonly parts: number;
  readonly bytes: number;
  readonly version: number;
  /**
   * Set only for an early snapshot, after which no commands are deleted. It is the size of the
   * commands that the snapshot contains.
   */
  readonly early?: number;
}

/** @throws DleError `DLE_COPY_STOPPED` */
export function parseHead(value: StoredBytes | undefined): Head | undefined {
  const isHead = ({ parts, bytes, version, place, floor }: Head): boolean =>
    [parts, bytes, version].every(Number.isSafeInteger) && isPlace(place) && isPlace(floor);
  return value && parsed(value, isHead);
}

/** Names some commands of the group at a place, by their numbers, which count from 1. */
export type Commands = readonly [place: Place, numbers: readonly number[]];

/** Says which commands after `from`, up to the place in its key, have thrown in one replica. */
export interface Report {
  readonly from: Place;
  readonly thrown: readonly Commands[];
}

/** A command that has succeeded in one replica and thrown in another. */
export interface Difference {
  readonly revision: number;
  readonly command: number;
}

/** @throws DleError `DLE_COPY_STOPPED` */
export function parseReport(value: StoredBytes): Report {
  return parsed<Report>(value, ({ from, thrown }) => isPlace(from) && thrown.every(isCommands));
}

/** @throws DleError `DLE_COPY_STOPPED` */
export function parseDifference(value: StoredBytes | undefined): Difference | undefined {
  return value && parsed<Difference>(value, ({ revision }) => Number.isSafeInteger(revision));
}

/** @throws DleError `DLE_COPY_STOPPED` */
export function parseSkips(value: StoredBytes | undefined): Map<Place, readonly number[]> {
  return new Map(value && parsed<Commands[]>(value, (all) => all.every(isCommands)));
}

function isCommands([place, numbers]: Commands): boolean {
  return isPlace(place) && numbers.every(Number.isSafeInteger);
}

function parsed<Value>(bytes: StoredBytes, isRight: (value: Value) => boolean): Value {
  try {
    const value = JSON.parse(String(bytes)) as Value;
    if (isRight(value)) return value;
  } catch (cause) {
    throw stoppedError('keys', 'a key of its machine has a foreign value', cause);
  }
  throw changedKeysError();
}

/** The commands that one replica has sent in one transaction. */
export interface CommandGroup {
  /** A random number that identifies the replica. */
  readonly sender: number;
  /** The sequence number of the group among those of its sender. */
  readonly number: number;
  readonly now: number;
  readonly version: number;
  readonly commands: readonly Uint8Array[];
}

const HEADER_BYTES = 28;
/** A length precedes each command, and each chunk of a snapshot. */
export const LENGTH_BYTES = 4;

export function encodeGroup({ sender, number, now, version, commands }: CommandGroup): Uint8Array {
  let length = HEADER_BYTES;
  for (const command of commands) length += LENGTH_BYTES + command.length;
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  writeUint64(view, 0, sender);
  writeUint64(view, 8, number);
  writeUint64(view, 16, now);
  view.setUint32(24, version, true);
  let at = HEADER_BYTES;
  for (const command of commands) {
    view.setUint32(at, command.length, true);
    bytes.set(command, at + LENGTH_BYTES);
    at += LENGTH_BYTES + command.length;
  }
  return bytes;
}

/** @throws DleError `DLE_COPY_STOPPED` */
export function decodeGroup(value: Uint8Array): CommandGroup {
  const bytes = storedView(value);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const commands: Uint8Array[] = [];
  let at = HEADER_BYTES;
  while (at + LENGTH_BYTES <= bytes.length) {
    const start = at + LENGTH_BYTES;
    at = start + view.getUint32(at, true);
    commands.push(bytes.subarray(start, at));
  }
  if (at !== bytes.length) throw changedKeysError();
  return {
    sender: readUint64(view, 0),
    number: readUint64(view, 8),
    now: readUint64(view, 16),
    version: view.getUint32(24, true),
    commands,
  };
}
