import { basename } from 'node:path';
import { type ParseArgsConfig, parseArgs } from 'node:util';
import { warnOfRepeats } from './dropped-options.js';
import { EXIT_USAGE } from './failure.js';

/** As `parseArgs`, for developer tools. An unknown option ends the program with a message. */
export function parseFlags<Config extends ParseArgsConfig>(
  config: Config,
): ReturnType<typeof parseArgs<Config>> {
  try {
    const { tokens } = parseArgs({ ...(config as ParseArgsConfig), tokens: true });
    const options = tokens.filter((token) => token.kind === 'option');
    const single = options.filter(({ name }) => config.options?.[name]?.multiple !== true);
    warnOfRepeats(basename(process.argv[1] ?? ''), single);
    return parseArgs(config);
  } catch (thrown) {
    return endWith(`${(thrown as Error).message}\n--help lists the options`);
  }
}

/** Parses the whole number of flag `name`. Any other text ends the program with a message. */
export function wholeNumber(name: string, text: string): number {
  const value = Number(text);
  if (text.trim() !== '' && Number.isSafeInteger(value) && value >= 0) return value;
  return endWith(`${name} must be a whole number, not ${JSON.stringify(text)}`);
}

function endWith(message: string): never {
  process.stderr.write(`${message}\n`);
  process.exit(EXIT_USAGE);
}
