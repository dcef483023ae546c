import { complain, UsageError } from './failure.js';
import { operand } from './options.js';
import { FORMAT_NAMES, type FormatName } from './records/formats.js';
import type { ReadOptions } from './records/read-records.js';

/** The options of `load` in both programs. */
export interface LoadFlags {
  readonly file: string;
  readonly format: FormatName | undefined;
  readonly delimiter: string | undefined;
  readonly header: 'yes' | 'no' | undefined;
  readonly key: string | undefined;
  readonly raw: boolean;
  readonly escaped: boolean;
  readonly 'from-line': number;
  readonly quiet: boolean;
}

/** Option definitions for yargs. yargs checks their types where they are used. */
export type FlagOptions<Flags> = {
  readonly [Name in keyof Flags]: Readonly<Record<string, unknown>>;
};

const TEXT = { type: 'string', requiresArg: true } as const;
const BOOLEAN_FLAG = { type: 'boolean', default: false } as const;

export const LOAD_FLAGS: FlagOptions<LoadFlags> = {
  file: operand('TSV, CSV, JSON or JSON lines; - reads standard input'),
  format: {
    describe: 'Format of the file [default: from its name and content]',
    choices: FORMAT_NAMES,
    requiresArg: true,
  },
  delimiter: {
    describe: 'Character between key and value, or tab [default: from the content]',
    ...TEXT,
    coerce: parseDelimiter,
  },
  header: {
    describe: 'Whether the first row names the columns [default: from the content]',
    choices: ['yes', 'no'],
    requiresArg: true,
  },
  key: {
    describe: 'Column or field that holds the keys; the others are stored as JSON',
    ...TEXT,
  },
  raw: { describe: 'TSV: read backslashes and quotes as plain text', ...BOOLEAN_FLAG },
  escaped: { describe: 'TSV: read cells as "dump" writes them', ...BOOLEAN_FLAG },
  'from-line': {
    describe: 'Start at this line, to resume an interrupted load',
    ...TEXT,
    default: '1',
    coerce: parseLine,
  },
  quiet: { describe: 'Show no progress', ...BOOLEAN_FLAG },
};

function parseDelimiter(text: string): string {
  if (text === 'tab' || text === '\\t') return '\t';
  if (text.length === 1 && !/["\r\n]/.test(text)) return text;
  throw new UsageError(`--delimiter takes one character, or tab, not ${JSON.stringify(text)}`);
}

function parseLine(text: string): number {
  const line = Number(text);
  if (Number.isSafeInteger(line) && line >= 1) return line;
  throw new UsageError(`--from-line takes the number of a line, not ${JSON.stringify(text)}`);
}

/** Returns how to read the file. `program` is the name for messages to the user. */
export function readOptionsOf(program: string, flags: LoadFlags): ReadOptions {
  const { file, format, delimiter, header, key, raw, escaped } = flags;
  if (raw && escaped) throw new UsageError('--raw and --escaped cannot be used together');
  return {
    path: file,
    format,
    delimiter,
    keyColumn: key,
    // A dump has no header.
    header: header === undefined && !escaped ? undefined : header === 'yes',
    cells: raw ? 'raw' : escaped ? 'escaped' : 'plain',
    fromLine: flags['from-line'],
    note: (text) => complain(program, text),
  };
}

/** Explains what an interrupted load has stored, and how to continue it. */
export function describeStored(stored: number, unsure: number, beforeLine: number): string {
  const perhaps = unsure === 0 ? '' : `, and perhaps ${unsure} more`;
  if (stored === 0 && unsure === 0) return '0 records are stored';
  return (
    `${stored} records are stored${perhaps}, all those before line ${beforeLine} among them: ` +
    `resume with --from-line ${beforeLine}`
  );
}
