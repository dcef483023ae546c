import { styleText } from 'node:util';
import { DleError, type DleErrorCode, isDleError } from '@dle/common';

/** Exit codes of the programs, in addition to 0. */
export const EXIT_FAILED = 1;
export const EXIT_USAGE = 2;
/** A condition of the command was not met, so it changed nothing. */
export const EXIT_NOT_MET = 3;

/** An invalid command line. */
export class UsageError extends Error {
  override readonly name: string = 'UsageError';
  /** The advice after the message. If undefined, the message refers to the help. */
  advice: string | undefined;

  constructor(message: string, advice?: string) {
    super(message);
    this.advice = advice;
  }
}

/** An incomplete command line. The message is the help. */
export class HelpNeeded extends UsageError {}

/** Writes a line to standard error, after the name of the program. */
export function complain(program: string, text: string): void {
  const { stderr } = process;
  stderr.write(`${styleText('red', `${program}:`, { stream: stderr })} ${text}\n`);
}

/** Prints why the program ends, and returns its exit code. */
export function reportFailure(
  program: string,
  thrown: unknown,
  line: string = failureLine(program, thrown),
): number {
  if (thrown instanceof HelpNeeded) process.stderr.write(thrown.message);
  else complain(program, line);
  if (thrown instanceof UsageError) return EXIT_USAGE;
  return isDleError(thrown, 'DLE_CONFLICT', 'DLE_LOCK_LOST') ? EXIT_NOT_MET : EXIT_FAILED;
}

/**
 * Returns one line for the user: the code, the message, and for some codes what to do. `program` is
 * the name of the program. Mistakes in the command line have no code.
 */
export function failureLine(
  program: string,
  thrown: unknown,
  advice: Partial<Record<DleErrorCode, string>> = {},
): string {
  if (thrown instanceof UsageError) {
    const { message, advice: more = `; see "${program} --help"` } = thrown;
    return oneLine(message) + more;
  }
  const { code, message } = failureOf(thrown);
  const what = advice[code];
  return oneLine(`${code}: ${message}${what === undefined ? '' : `; ${what}`}`);
}

/**
 * Converts an error of the operating system, such as a missing file or a full disk, to a DleError.
 */
export function failureOf(thrown: unknown): DleError {
  const system = Error.isError(thrown) && 'syscall' in thrown;
  return DleError.from(thrown, system ? 'DLE_IO' : 'DLE_INTERNAL');
}

function oneLine(text: string): string {
  return text.replaceAll(/\s*[\r\n]+\s*/g, ' ');
}
