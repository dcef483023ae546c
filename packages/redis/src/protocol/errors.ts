import type { DleError, DleErrorCode } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { adviceFor } from './advice.js';
import { errorMessage, isError } from './replies.js';

/** Thrown to end a command with an error reply. The other commands of its step go on. */
export class Refusal {
  /** The message begins with a code, such as `ERR`, and has no line breaks. */
  readonly message: string;
  readonly reply: Uint8Array;

  constructor(message: string) {
    this.message = message.replace(/[\r\n]/g, ' ');
    this.reply = errorMessage(message);
  }
}

/** Returns a refusal with the code `ERR`, which `message` does not include. */
export function refusal(message: string): Refusal {
  return new Refusal(`ERR ${message}`);
}

export const BAD_SYNTAX: Refusal = refusal('syntax error');
export const BAD_INTEGER: Refusal = refusal('value is not an integer or out of range');
export const BAD_FLOAT: Refusal = refusal('value is not a valid float');
export const NO_SUCH_KEY: Refusal = refusal('no such key');
export const TOO_LONG: Refusal = refusal(
  'string exceeds maximum allowed size (proto-max-bulk-len)',
);

/** The commands of the port return their errors as replies. */
export const SYNTAX_ERROR: Uint8Array = BAD_SYNTAX.reply;
export const NOT_AN_INTEGER: Uint8Array = BAD_INTEGER.reply;

/** How many bytes of the arguments appear in the error for an unknown command. */
const SHOWN_ARGUMENTS = 128;

export function wrongArity(name: string): Refusal {
  return refusal(`wrong number of arguments for '${name}' command`);
}

export function unknownCommand([name, ...args]: Command): Refusal {
  let shown = '';
  for (const arg of args) {
    if (shown.length >= SHOWN_ARGUMENTS) break;
    shown += `'${beginOf(arg, SHOWN_ARGUMENTS - shown.length)}' `;
  }
  const called = beginOf(name!, SHOWN_ARGUMENTS);
  const text = `ERR unknown command '${called}', with args beginning with: ${shown}`;
  return new Refusal(text + adviceFor(called));
}

export function unknownSubcommand(name: string, subcommand: Uint8Array): Refusal {
  const shown = beginOf(subcommand, SHOWN_ARGUMENTS);
  const text = `ERR unknown subcommand '${shown}'. Try ${name.toUpperCase()} HELP.`;
  return new Refusal(`${text} ${adviceFor(`${name}|${shown}`)}`.trimEnd());
}

/** Returns what Redis shows of a word in errors: at most `length` bytes, up to a zero. */
function beginOf(word: Uint8Array, length: number): string {
  return latin1(word).slice(0, length).split('\0', 1)[0]!;
}

/** The failures behind the replies that this process has made with `errorReply`. */
const failures = new WeakMap<Uint8Array, DleError>();
const TRANSIENT_CODES = new Set<DleErrorCode>([
  'DLE_NOT_LEADER',
  'DLE_UNAVAILABLE',
  'DLE_TIMEOUT',
  'DLE_CONNECTION_LOST',
  'DLE_OVERLOADED',
  'DLE_CLOSED',
]);
/** The codes of Redis that stand for codes of dle. */
const CODES: Partial<Record<DleErrorCode, string>> = {
  DLE_DISK_FULL: 'OOM',
  DLE_UNAUTHENTICATED: 'NOAUTH',
  DLE_FORBIDDEN: 'NOPERM',
};

/**
 * Turns the failure of a step into the reply that clients handle correctly: they retry a command
 * after `LOADING`, so it is the answer only if the command has not changed anything.
 */
export function errorReply(error: DleError): Uint8Array {
  const isTooLong = error.code === 'DLE_KEY_TOO_LARGE' || error.code === 'DLE_VALUE_TOO_LARGE';
  if (isTooLong && error.effect !== 'unknown') return TOO_LONG.reply;
  const reply = errorMessage(`${codeOf(error)} ${Buffer.from(error.message).toString('latin1')}`);
  failures.set(reply, error);
  return reply;
}

function codeOf({ code, effect, retryable }: DleError): string {
  if (effect === 'unknown') return 'ERR DLE_OUTCOME_UNKNOWN';
  if (TRANSIENT_CODES.has(code)) return 'LOADING';
  return CODES[code] ?? `${retryable ? 'LOADING' : 'ERR'} ${code}`;
}

/** Returns the error from which `errorReply` made this reply. Undefined for any other reply. */
export function failureOf(reply: Uint8Array): DleError | undefined {
  return isError(reply) ? failures.get(reply) : undefined;
}

/** Whether the step has had no effect, and may succeed later. */
export function isRetryableReply(reply: Uint8Array): boolean {
  const error = failureOf(reply);
  if (error === undefined || error.effect === 'unknown' || error.code in CODES) return false;
  return error.retryable || TRANSIENT_CODES.has(error.code);
}
