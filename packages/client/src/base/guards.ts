import type { checkOptions } from '@dle/common';
import { guardedCheck } from '@dle/common/internal';

/**
 * The options that limit what a write may do. If one is named but undefined, a variable was
 * usually never set, and the call would overwrite, delete or permit more than was meant.
 */
const GUARDS = [
  'ifRevision',
  'ifExists',
  'whileHeld',
  'if',
  'role',
  'key',
  'prefix',
  'gt',
  'gte',
  'lt',
  'lte',
] as const;

/** The constraint of `Given`. It takes the place of a type such as `Omit<Generic, 'name'>`. */
export type Fields = Readonly<Record<string, unknown>>;

/** The guards that `Given` names and that may be `undefined`, also in a transaction's ranges. */
type Unset<Given> = Given extends object
  ? { [Name in keyof Given]-?: UnsetAt<Given, Name> }[keyof Given]
  : never;

type UnsetAt<Given, Name extends keyof Given> =
  object extends Pick<Given, Name>
    ? never
    : 0 extends 1 & Given[Name] // The type `any` passes.
      ? never
      : Name extends (typeof GUARDS)[number]
        ? undefined extends Given[Name]
          ? Name
          : never
        : Given[Name] extends readonly (infer Operation)[]
          ? Operation extends { readonly deleteRange: infer Range extends object }
            ? Unset<Range>
            : never
          : never;

/** Requires a value for each guard that `Given` names. */
type Defined<Given> = {
  [Name in keyof Given]: Name extends (typeof GUARDS)[number]
    ? NonNullable<unknown>
    : Name extends 'do' | 'else' | 'deleteRange' | number | `${number}`
      ? Defined<Given[Name]>
      : unknown;
};

/**
 * `Options`, unless a guard in the argument `Given` may be `undefined`. An optional field alone
 * refuses `undefined` only under `exactOptionalPropertyTypes`. Without `strictNullChecks`, each
 * type includes `undefined`, so all pass.
 *
 * Generic callers must compile too. So `Given` is inferred field by field, which replaces a type
 * parameter by its constraint, and a valid argument fits both branches of an undecided condition.
 */
export type Guarded<Given, Options> = undefined extends string
  ? Options
  : [Unset<Given>] extends [never]
    ? Options
    : Options & { [Name in keyof Given]: Given[Name] } & Defined<NotInferred<Given>>;

/** The same as `NoInfer`, which needs TypeScript 5.4. */
type NotInferred<Type> = [Type][Type extends unknown ? 0 : never];

/**
 * Checks the options of a write as `Guarded` does. Other options may be undefined.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export const checkGuarded: typeof checkOptions = guardedCheck(GUARDS);
