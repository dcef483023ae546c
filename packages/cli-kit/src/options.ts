/** The kinds of options and arguments that commands declare to yargs. */

/** An option with a value. */
export function textOption(describe: string): {
  describe: string;
  type: 'string';
  requiresArg: true;
} {
  return { describe, type: 'string', requiresArg: true };
}

/** An option that may be given several times. Its values add up. */
export function listOption(describe: string): {
  describe: string;
  type: 'string';
  array: true;
  nargs: 1;
} {
  return { describe, type: 'string', array: true, nargs: 1 };
}

/** An option without a value, which is off by default. */
export function switchOption(describe: string): {
  describe: string;
  type: 'boolean';
  default: false;
} {
  return { describe, type: 'boolean', default: false };
}

/** A positional argument that must be given. */
export function operand(describe: string): {
  describe: string;
  type: 'string';
  demandOption: true;
} {
  return { describe, type: 'string', demandOption: true };
}
