import { DleError } from '@dle/common';
import { isBytes } from '@dle/common/internal';

/** The prefix of the error message for an unknown field. */
export const UNKNOWN_FIELD = 'unknown field: ';

/** Creates the error for an invalid message. */
export type InvalidMessage = (reason: string) => DleError;

export const badRequest: InvalidMessage = (reason) =>
  new DleError('DLE_INVALID_ARGUMENT', `bad request: ${reason}`);

export const badAnswer: InvalidMessage = (reason) =>
  new DleError('DLE_FORMAT', `bad answer: ${reason}`);

const MAX_TEXT_LENGTH = 1_024;

/**
 * Reads the fields of a control part from outside. Each method validates its field, and throws the
 * error of `invalid`. A null value, which MessagePack can send, counts as a missing field.
 */
export class FieldReader {
  readonly invalid: InvalidMessage;
  readonly #fields: Readonly<Record<string, unknown>>;

  constructor(control: unknown, invalid: InvalidMessage) {
    if (typeof control !== 'object' || control === null || Array.isArray(control)) {
      throw invalid('the control part is not a map');
    }
    this.invalid = invalid;
    this.#fields = control as Readonly<Record<string, unknown>>;
  }

  get isEmpty(): boolean {
    for (const _ in this.#fields) return false;
    return true;
  }

  /** Refuses fields that are not in `known`. */
  checkNames(known: ReadonlySet<string>): void {
    for (const name in this.#fields) {
      if (!known.has(name)) throw this.invalid(`${UNKNOWN_FIELD}${name.slice(0, 64)}`);
    }
  }

  has(name: string): boolean {
    return this.#fields[name] !== undefined && this.#fields[name] !== null;
  }

  /** Reads an integer, `0 <= n <= max`. */
  integer(name: string, max: number = Number.MAX_SAFE_INTEGER): number {
    const value = this.#fields[name];
    if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0 || value > max) {
      throw this.invalid(`${name} must be a whole number from 0 to ${max}`);
    }
    return value;
  }

  optionalInteger(name: string): number | undefined {
    return this.has(name) ? this.integer(name) : undefined;
  }

  text(name: string, maxLength: number = MAX_TEXT_LENGTH): string {
    const value = this.#fields[name];
    if (typeof value !== 'string' || value.length > maxLength) {
      throw this.invalid(`${name} must be a string of at most ${maxLength} characters`);
    }
    return value;
  }

  optionalText(name: string, maxLength?: number): string | undefined {
    return this.has(name) ? this.text(name, maxLength) : undefined;
  }

  flag(name: string): boolean {
    const value = this.#fields[name];
    if (typeof value !== 'boolean') throw this.invalid(`${name} must be true or false`);
    return value;
  }

  optionalFlag(name: string): boolean | undefined {
    return this.has(name) ? this.flag(name) : undefined;
  }

  optionalBytes(name: string): Uint8Array | undefined {
    const value = this.#fields[name];
    if (value === undefined || value === null) return undefined;
    if (!isBytes(value)) throw this.invalid(`${name} must be bytes`);
    return value;
  }

  oneOf<Value extends string>(name: string, values: readonly Value[]): Value {
    const found = values[values.indexOf(this.#fields[name] as Value)];
    if (found === undefined) throw this.invalid(`${name} must be one of ${values.join(', ')}`);
    return found;
  }

  list(name: string, maxLength: number): readonly unknown[] {
    const value = this.#fields[name];
    if (!Array.isArray(value) || value.length > maxLength) {
      throw this.invalid(`${name} must be a list of at most ${maxLength} items`);
    }
    return value;
  }

  /** Returns a field without validation. */
  value(name: string): unknown {
    return this.#fields[name];
  }

  map(name: string): FieldReader {
    return new FieldReader(this.#fields[name], this.invalid);
  }

  maps(name: string, maxLength: number): FieldReader[] {
    return this.list(name, maxLength).map((item) => new FieldReader(item, this.invalid));
  }
}
