import { GZIP_ENDING } from './gzip.js';
import type { FlagOptions } from './load-flags.js';
import { textOption } from './options.js';
import { isFile, openOutput } from './output.js';
import { FORMAT_NAMES, type FormatName, writerFor } from './records/formats.js';
import type { WrittenPair } from './records/record-format.js';

/** The options of `dump` in both programs. */
export interface DumpFlags {
  readonly format: FormatName | undefined;
  readonly out: string | undefined;
}

export function dumpFlags(otherwise: FormatName): FlagOptions<DumpFlags> {
  return {
    format: {
      describe: `Format of the output [default: from the name of the file, else ${otherwise}]`,
      choices: FORMAT_NAMES,
      requiresArg: true,
    },
    out: textOption('Write to this file; an existing one is replaced when the dump is complete'),
  };
}

/** Writes the records of `pairs`. Prints their number if the output is a file. */
export async function dumpRecords(
  pairs: AsyncIterable<WrittenPair>,
  { format, out }: DumpFlags,
  otherwise: FormatName,
): Promise<void> {
  const writer = writerFor(format, out, otherwise);
  const output = await openOutput(out, GZIP_ENDING.test(out ?? ''));
  let count = 0;
  try {
    await output.write(Buffer.from(writer.begin));
    const between = Buffer.from(writer.between);
    for await (const pair of pairs) {
      if (count++ > 0 && between.length > 0) await output.write(between);
      const full = output.write(writer.format(pair));
      if (full !== undefined) await full;
    }
    await output.write(Buffer.from(writer.end));
  } catch (error) {
    await output.abandon();
    throw error;
  }
  await output.finish();
  if (isFile(out)) process.stderr.write(`${count} records written to ${out}\n`);
}
