/** A command carries its SQL. So replicas run the same statements, whatever code they have. */

import { isDate } from 'node:util/types';
import type { Codec } from '@dle/common';
import { isBytes } from '@dle/common/internal';
import { msgpack } from '../../msgpack.js';
import { invalid, messageOf } from '../replica-errors.js';
import type { Stored } from './connection.js';
import { type Statement, statementsOf } from './statements.js';

/**
 * A command as it is stored in the log. `kind` is the number of a migration, or 0 for any other
 * command.
 */
export type Logged = readonly [kind: number, sql: string, values: readonly Stored[]];

/** A migration as a command. The machine submits these itself when it starts. */
export class Migration {
  readonly number: number;
  readonly sql: string;

  constructor(number: number, sql: string) {
    this.number = number;
    this.sql = sql;
  }
}

/** Returns the names of the parameters, in the order of the values in the log. */
export function parametersOf(statements: readonly Statement[]): string[] {
  return [...new Set(statements.flatMap(({ parameters }) => parameters))];
}

/**
 * Splits and checks SQL. `what` names it in error messages.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export function checkedStatements(what: string, sql: unknown, isMigration: boolean): Statement[] {
  if (typeof sql !== 'string') throw invalid(`sqliteMachine: ${what} must be SQL text`);
  try {
    return statementsOf(sql, isMigration);
  } catch (thrown) {
    throw invalid(`sqliteMachine: in ${what}, ${messageOf(thrown)}`);
  }
}

/**
 * Returns the codec of a SQLite machine. It encodes `[name, parameters]`, and decodes to `Logged`.
 */
export function sqlCodec(commands: Readonly<Record<string, string>>): Codec<unknown> {
  const known = new Map(
    Object.entries(commands).map(([name, sql]) => {
      const names = parametersOf(checkedStatements(`the command ${name}`, sql, false));
      return [name, { sql, names }];
    }),
  );
  const loggedOf = (command: unknown): Logged => {
    if (command instanceof Migration) return [command.number, command.sql, []];
    const [name, given] = Array.isArray(command) ? command : [];
    const found = known.get(name);
    if (found === undefined) {
      throw invalid(
        `a command is [name, parameters], with one of: ${[...known.keys()].join(', ')}`,
      );
    }
    const values = found.names.map((parameter) => {
      const value = parameter in Object(given) ? storedOf(given[parameter]) : undefined;
      if (value !== undefined) return value;
      const kinds = 'text, a number, a bigint of 64 bits, a boolean, a date, bytes or null';
      throw invalid(`the command ${name} needs the parameter ${parameter}: ${kinds}`);
    });
    return [0, found.sql, values];
  };
  const packer = msgpack();
  return {
    encode: (command) => packer.encode(loggedOf(command)),
    decode(bytes) {
      const logged = packer.decode(bytes);
      const [kind, sql, values] = Array.isArray(logged) ? logged : [];
      if (Number.isInteger(kind) && typeof sql === 'string' && Array.isArray(values)) return logged;
      throw new Error('it is not from sqliteMachine');
    },
  };
}

/** Converts a parameter to a value of SQLite. Returns undefined if SQLite cannot store it. */
function storedOf(value: unknown): Stored | undefined {
  if (value === undefined || value === null) return null;
  if (typeof value === 'boolean') return Number(value);
  if (typeof value === 'bigint') return BigInt.asIntN(64, value) === value ? value : undefined;
  if (typeof value === 'string' || typeof value === 'number' || isBytes(value)) return value;
  return isDate(value) ? (value.toJSON() ?? undefined) : undefined;
}
