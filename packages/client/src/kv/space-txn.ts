/** Transactions whose tests and operations name their `space`. */
import { DleError } from '@dle/common';
import { writtenWith } from '../base/written.js';
import {
  SpaceConversion,
  type SpaceOperation,
  type SpaceTest,
  type SpaceTxnResult,
} from './space-conversion.js';
import { isQueueOperation, type Txn } from './txn.js';
import type { TxnAnswer } from './writes.js';

/** What the types of a transaction need to know of a `Space`. */
interface NamedSpace<Value> {
  readonly prefix: string;
  entry(key: string): Promise<{ readonly value: Value | undefined }>;
  put(key: string, value: Value): Promise<unknown>;
}

/** The `space` of each test or operation of a list, or `unknown` for one that names none. */
export type Spaces = readonly unknown[] | [];

type ValueIn<Space> = Space extends NamedSpace<infer Value> ? Value : never;
type Named<Space> = { readonly space: Space & NamedSpace<unknown> };
type Unnamed<List extends readonly unknown[] | undefined> = NonNullable<List>[number] & {
  readonly space?: never;
};

/** An operation that names one of the spaces `Space`, for a list that is built step by step. */
export type OperationIn<Space> = Named<Space> & SpaceOperation<ValueIn<Space>> & Paired<Space>;
/** A test that names one of the spaces `Space`, for a list that is built step by step. */
export type TestIn<Space> = Named<Space> & SpaceTest<ValueIn<Space>> & Paired<Space>;

/** In a list that is no literal, `Space` is a union. A value must fit the space beside it. */
type Paired<Space> =
  | { readonly value?: undefined }
  | (Space extends NamedSpace<infer Value>
      ? { readonly space: Space; readonly value: Value }
      : never);

export type OperationsIn<Own extends readonly unknown[] | undefined, All extends Spaces> = {
  readonly [At in keyof All]: Unnamed<Own> | OperationIn<All[At]>;
};

/** The transaction `Own`, in which each test and operation can name a `space` instead. */
export interface TxnInSpaces<
  Own extends Txn<unknown, unknown, unknown>,
  If extends Spaces,
  Do extends Spaces,
  Else extends Spaces,
> {
  readonly if?: {
    readonly [At in keyof If]: Unnamed<Own['if']> | TestIn<If[At]>;
  };
  readonly do?: OperationsIn<Own['do'], Do> | undefined;
  readonly else?: OperationsIn<Own['else'], Else> | undefined;
}

/** The results of the operations that name a `space`. */
export type ResultsIn<All extends Spaces> = {
  [At in keyof All]: ResultIn<All[At]>;
}[number];
type ResultIn<Space> = Space extends NamedSpace<infer Value> ? SpaceTxnResult<Value> : never;

/** A test or operation that names its space. */
interface Part {
  readonly space: { conversion?(): unknown } | undefined;
}

/** Returns `txn` with `space` in each test and operation that names no space. */
export function inSpace(txn: object, space: object): Txn {
  return mapParts(txn, (part) => (isQueueOperation(part) ? part : { space, ...part }));
}

/**
 * Sends `txn` with whole keys and encoded values, and decodes the results.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export function sendInSpaces(
  client: object,
  txn: Txn,
  send: (whole: Txn) => Promise<TxnAnswer>,
): Promise<TxnAnswer<unknown>> {
  if (!hasSpace(txn?.if) && !hasSpace(txn?.do) && !hasSpace(txn?.else)) return send(txn);
  const whole = withoutSpaces(client, txn);
  // The caller may change its lists while the transaction is under way.
  const [whenMet, otherwise] = [txn.do?.slice?.(), txn.else?.slice?.()];
  return send(whole).then(({ revision, succeeded, results }) => {
    const typed = results.map((result, at) => {
      const operation = (succeeded ? whenMet : otherwise)![at];
      if (!namesSpace(operation)) return result;
      return conversionOf(operation, client).resultOf(operation as never, result);
    });
    return writtenWith(revision, { succeeded, results: typed });
  });
}

/**
 * Returns `txn` with whole keys and encoded values.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export function withoutSpaces(client: object, txn: Txn): Txn {
  return mapParts(txn, (part, list) => {
    if (!namesSpace(part)) return part;
    const { space: _, ...own } = part;
    const conversion = conversionOf(part, client);
    return list === 'if' ? conversion.testOf(own as never) : conversion.operationOf(own as never);
  });
}

function hasSpace(list: unknown): boolean {
  return Array.isArray(list) && list.some(namesSpace);
}

function namesSpace<Given>(part: Given): part is Given & Part {
  return isObject(part) && 'space' in part;
}

function conversionOf({ space }: Part, client: object): SpaceConversion<unknown> {
  const conversion = typeof space?.conversion === 'function' ? space.conversion() : undefined;
  if (conversion instanceof SpaceConversion && conversion.client === client) return conversion;
  const message = 'txn: space must be the result of space() of the same client';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Leaves invalid parts as they are. The client reports them. */
function mapParts(txn: object, map: (part: object, list: string) => object): Txn {
  if (!isObject(txn)) return txn;
  const mapped: Record<string, unknown> = { ...txn };
  for (const [list, parts] of Object.entries(mapped)) {
    if (!Array.isArray(parts)) continue;
    mapped[list] = parts.map((part) => (isObject(part) ? map(part, list) : part));
  }
  return mapped;
}

function isObject(given: unknown): given is object {
  return typeof given === 'object' && given !== null;
}
