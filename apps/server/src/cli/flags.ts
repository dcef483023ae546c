import { commandLine, listOption } from '@dle/cli-kit';
import type { Argv, Options } from 'yargs';
import { flagOf, hasFlag, LOG_LEVELS, SETTING_NAMES, SETTINGS } from './settings.js';

/** The options have no type, because the help would then show `[string]` for a port. */
const TEXT = { requiresArg: true } as const;

/** Flags that are not settings of a node. */
const OTHERS: Readonly<Record<string, Options>> = {
  config: { ...TEXT, describe: 'JSON file with settings; flags and variables take precedence' },
  check: {
    type: 'boolean',
    describe: 'check the settings, print each with its source, and exit',
  },
};

export function withFlags(line: Argv): Argv {
  for (const name of SETTING_NAMES) {
    if (!hasFlag(name)) continue;
    const { describe, byDefault, isSwitch, isRepeated } = SETTINGS[name];
    const value = byDefault === undefined ? {} : { defaultDescription: byDefault };
    const kind = isSwitch === true ? ({ type: 'boolean' } as const) : TEXT;
    const list = isRepeated === true ? listOption(describe) : {};
    const choices = name === 'logLevel' ? { choices: LOG_LEVELS } : {};
    line.option(flagOf(name).slice(2), { ...kind, ...list, ...value, ...choices, describe });
  }
  return line
    .usage('$0 [option ...]\n\nRuns one node of a dle cluster.')
    .options(OTHERS)
    .example('$0 --id 1 --port 9001 --peers "localhost:9002,localhost:9003"', 'one node of three')
    .example('$0 --id 4 --port 9004 --join', "a node for 'dle member add 4 127.0.0.1:9004'")
    .epilogue(
      'Each setting can also be a variable: DLE_PORT for --port. A flag takes precedence over a ' +
        'variable, and a variable over the file.',
    );
}

/** Adds the flags of `dle-server recover`. */
export function withRecoveryFlags(line: Argv): Argv {
  return withFlags(line)
    .usage(
      '$0 recover [option ...]\n\nCreates a new cluster from the data of one node, after the majority ' +
        'of the old cluster is lost. The node must not be running.',
    )
    .option('confirm', {
      type: 'boolean',
      describe: 'create the cluster; without this, the command only shows the data of the node',
    });
}

/** Creates the parser. It refuses a flag with a value that is given twice. */
export function serverCommandLine(program: string, args: readonly string[]): Argv {
  return commandLine(program, spelledOut(args), 'refuse');
}

function spelledOut(args: readonly string[]): string[] {
  const names = SETTING_NAMES.filter((name) => SETTINGS[name].isSwitch !== true);
  const withValue = new Set([...names, 'config'].flatMap((name) => [flagOf(name), `--${name}`]));
  return args.map((arg, at) => {
    // Turn `help` into `--help`. Otherwise yargs would show the help without setting the flag, and
    // the node would start.
    return arg === 'help' && !withValue.has(args[at - 1] ?? '') ? '--help' : arg;
  });
}
