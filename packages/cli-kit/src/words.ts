/** Settings for yargs: keys and values are never parsed as numbers, and never split at a dot. */
export const WORDS_AS_THEY_STAND = {
  'parse-numbers': false,
  'parse-positional-numbers': false,
  'dot-notation': false,
  'duplicate-arguments-array': false,
  'boolean-negation': false,
} as const;

/**
 * Marks an operand. No word of a command line can contain this character, because it ends the word.
 */
const OPERAND_MARK = '\0';

/** Commands that take keys and values. After them, the word `help` is a key or a value. */
const COMMANDS_WITH_KEYS: ReadonlySet<string> = new Set([
  'put',
  'get',
  'del',
  'incr',
  'lock',
  'range',
  'watch',
  'queue',
]);

/**
 * Marks the words that are always operands: those after `--`, the word `-`, and a key or value
 * `help`. Otherwise yargs would not pass the first to a command, would convert the second to an
 * empty string, and would treat the third as an option.
 */
export function markOperands(words: readonly string[]): string[] {
  const end = words.indexOf('--');
  const before = end === -1 ? words : words.slice(0, end);
  const hasKeys = before.some((word) => COMMANDS_WITH_KEYS.has(word));
  const isOperand = (word: string) => word === '-' || (hasKeys && word === 'help');
  return [
    ...before.map((word) => (isOperand(word) ? OPERAND_MARK + word : word)),
    ...wordsBehind(words).map((word) => OPERAND_MARK + word),
  ];
}

/** Returns the words after `--` unchanged. */
export function wordsBehind(words: readonly string[]): readonly string[] {
  const end = words.indexOf('--');
  return end === -1 ? [] : words.slice(end + 1);
}

/** Removes the mark of an operand. */
export function withoutMark(text: string): string {
  return text.replaceAll(OPERAND_MARK, '');
}

/** Removes the marks of all arguments, in place. */
export function unmarkArguments(parsed: Record<string, unknown>): void {
  for (const [name, value] of Object.entries(parsed)) {
    if (typeof value === 'string') parsed[name] = withoutMark(value);
  }
}
