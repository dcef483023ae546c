import { refusal } from '../protocol/errors.js';

/** Only the first has a meaning here: the others are about limits of Redis that dle lacks. */
const FLAGS = ['no-writes', 'allow-oom', 'allow-stale', 'no-cluster', 'allow-cross-slot-keys'];

export interface Shebang {
  /** The source without the line, but with its line break. */
  readonly body: string;
  /** Undefined for a script without such a line. */
  readonly writes: boolean | undefined;
}

/** Reads a first line such as `#!lua flags=no-writes`. @throws Refusal if it is wrong */
export function readShebang(source: string): Shebang {
  if (!source.startsWith('#!')) return { body: source, writes: undefined };
  const end = source.indexOf('\n');
  if (end < 0 || end > 4_096) throw refusal('Invalid script shebang');
  const [name, ...options] = source.slice(0, end).trim().split(/\s+/);
  if (name !== '#!lua') throw refusal(`Unexpected engine in script shebang: ${name}`);
  let writes = true;
  for (const option of options) {
    if (!option.startsWith('flags=')) {
      throw refusal(`Unknown lua shebang option: ${option}`);
    }
    const flags = option === 'flags=' ? [] : option.slice('flags='.length).split(',');
    const unknown = flags.find((flag) => !FLAGS.includes(flag));
    if (unknown !== undefined) {
      throw refusal(`Unexpected flag in script shebang: ${unknown}`);
    }
    if (flags.includes('no-writes')) writes = false;
  }
  return { body: source.slice(end), writes };
}
