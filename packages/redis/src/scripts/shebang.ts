import { refusal } from '../protocol/errors.js';

/**
 * The flags that a `#!lua` line may have. Only `no-writes` has an effect: the others lift
 * restrictions of Redis that dle does not have.
 */
const FLAGS = ['no-writes', 'allow-oom', 'allow-stale', 'no-cluster', 'allow-cross-slot-keys'];

export interface Shebang {
  /** The source without the `#!` line. Its line break stays, so that line numbers do not change. */
  readonly body: string;
  /** Whether the flags allow writes. Undefined for a script without a `#!` line. */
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
