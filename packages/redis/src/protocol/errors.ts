import type { DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import { errorMessage } from './replies.js';

export const SYNTAX_ERROR: Uint8Array = errorMessage('ERR syntax error');
export const NOT_AN_INTEGER: Uint8Array = errorMessage(
  'ERR value is not an integer or out of range',
);
export const NOT_A_FLOAT: Uint8Array = errorMessage('ERR value is not a valid float');
export const NO_SUCH_KEY: Uint8Array = errorMessage('ERR no such key');
export const TOO_LONG: Uint8Array = errorMessage(
  'ERR string exceeds maximum allowed size (proto-max-bulk-len)',
);

/** So many bytes of the arguments appear in the error for an unknown command. */
const SHOWN_ARGUMENTS = 128;

export function wrongArity(name: string): Uint8Array {
  return errorMessage(`ERR wrong number of arguments for '${name}' command`);
}

export function unknownCommand([name, ...args]: Command): Uint8Array {
  let shown = '';
  for (const arg of args) {
    if (shown.length >= SHOWN_ARGUMENTS) break;
    shown += `'${beginOf(arg, SHOWN_ARGUMENTS - shown.length)}' `;
  }
  const called = beginOf(name!, SHOWN_ARGUMENTS);
  return errorMessage(`ERR unknown command '${called}', with args beginning with: ${shown}`);
}

export function unknownSubcommand(name: string, subcommand: Uint8Array): Uint8Array {
  const shown = beginOf(subcommand, SHOWN_ARGUMENTS);
  return errorMessage(`ERR unknown subcommand '${shown}'. Try ${name.toUpperCase()} HELP.`);
}

/** Returns what Redis shows of a word in errors: at most `length` bytes, up to a zero. */
function beginOf(word: Uint8Array, length: number): string {
  return latin1(word).slice(0, length).split('\0', 1)[0]!;
}

/**
 * Turns the failure of a step into the reply that clients handle correctly: they retry a command
 * after `LOADING`, so it is the answer only if the command has not changed anything.
 */
export function errorReply(error: DleError): Uint8Array {
  const { code, effect, retryable } = error;
  const message = Buffer.from(error.message).toString('latin1');
  if (effect === 'unknown') return errorMessage(`ERR DLE_OUTCOME_UNKNOWN ${message}`);
  switch (code) {
    case 'DLE_KEY_TOO_LARGE':
    case 'DLE_VALUE_TOO_LARGE':
      return TOO_LONG;
    case 'DLE_DISK_FULL':
      return errorMessage(`OOM ${message}`);
    case 'DLE_UNAUTHENTICATED':
      return errorMessage(`NOAUTH ${message}`);
    case 'DLE_FORBIDDEN':
      return errorMessage(`NOPERM ${message}`);
    case 'DLE_NOT_LEADER':
    case 'DLE_UNAVAILABLE':
    case 'DLE_TIMEOUT':
    case 'DLE_CONNECTION_LOST':
    case 'DLE_OVERLOADED':
    case 'DLE_CLOSED':
      return errorMessage(`LOADING ${message}`);
    default:
      return errorMessage(`${retryable ? 'LOADING' : 'ERR'} ${code} ${message}`);
  }
}
