import { closest } from './closest.js';
import { DleError } from './errors.js';

/**
 * All option names of `Options`. The compiler reports missing ones. `false` marks options for other
 * parts of dle, which messages do not mention.
 */
export type OptionNames<Options> = { readonly [Name in keyof Required<Options>]: boolean };

/**
 * The tags of plain objects. Arrays, bytes or a promise without `await` would otherwise look like
 * an object without options.
 */
const PLAIN: ReadonlySet<string> = new Set(['[object Object]', '[object Module]']);

const kindOf = (value: unknown): string => Object.prototype.toString.call(value);

/**
 * Refuses options that are not a plain object, and unknown names. Otherwise a misspelled option
 * would be ignored.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, with the name of the option
 */
export function checkOptions<Options extends object>(
  options: Options | null | undefined,
  names: OptionNames<Options>,
  call: string,
): void {
  if (options === undefined || options === null) return;
  if (typeof options !== 'object' || !PLAIN.has(kindOf(options))) {
    const example = `{ ${Object.keys(names)[0]}: … }`;
    const type = kindOf(options).slice('[object '.length, -1);
    const message = `${call}: options must be an object such as ${example}, not of type ${type}`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  for (const name in options) {
    if (Object.hasOwn(names, name)) continue;
    const known = Object.keys(names).filter((one) => names[one as keyof Options]);
    const meant = closest(name, known);
    const advice =
      meant === undefined ? `the options are: ${known.join(', ')}` : `did you mean "${meant}"?`;
    const message = `${call}: there is no option "${name}"; ${advice}`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
}

/**
 * Returns a `checkOptions` for calls that write or delete. It also refuses each of `guards` that is
 * named but undefined: this is usually a variable that was never set, and the call would write
 * without a condition, or delete or permit more than was meant.
 */
export function guardedCheck(guards: readonly string[]): typeof checkOptions {
  const guarded = new Set(guards);
  return (options, names, call) => {
    checkOptions(options, names, call);
    if (options === undefined || options === null) return;
    for (const name in names) {
      // `in` also finds options that are getters of a class.
      if (!guarded.has(name) || !(name in options) || options[name] !== undefined) continue;
      const message = `${call}: ${name} is undefined: set it, or leave it out if you do not need it`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
  };
}

/** `Options` when each optional field has a value. */
export type Complete<Options> = { [Name in keyof Options]-?: Exclude<Options[Name], undefined> };

/** Returns `options` with the default for each option that is missing or undefined. */
export function withDefaults<Defaults extends object, Options extends object>(
  defaults: Defaults,
  options: Options,
): Defaults & Omit<Options, keyof Defaults> {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  return { ...defaults, ...Object.fromEntries(given) } as never;
}
