import { concatBytes } from '@dle/common';
import { pooledBytes } from '@dle/common/internal';
import { decodeSteps, encodeSteps, type Step } from '@dle/redis';
import { giveBackOf, isError, isPop } from '@dle/redis/internal';
import type { StoredValue } from '@dle/storage';
import type { EntryDraft } from '../../state/records/batch.js';
import type { LatestState } from '../../state/records/latest-state.js';
import { decodeNumber, putNumber, receiptKey } from '../../state/records/system-keys.js';

/*
 * A **receipt** holds the step that undoes a pop. The entry of the pop writes it. It is deleted
 * when the client has the reply, or by the entry that runs that step, which can so run only once.
 */

/** A receipt has records of this size, and then a shorter one. */
const PART_BYTES = 6 * 1024 * 1024;
const COUNT_BYTES = 8;

/** The step that undoes a pop, and the number of elements that it puts back. */
export interface StepUndo {
  readonly step: Step;
  readonly elements: number;
}

/** Whether the step undoes the pop of its receipt. */
function isUndo(step: Step): boolean {
  return step.receipt !== undefined && !step.receipt.isConditional && !isPop(step);
}

/** Whether the step would put back elements that are delivered, or are back already. */
export function isSettled(step: Step, state: LatestState): boolean {
  return isUndo(step) && !state.has(receiptKey(step.receipt!.id, 0));
}

/**
 * Writes the receipts of the pops among the steps that have run, and deletes those of the steps
 * that undo one. Returns how many elements these have put back.
 *
 * @throws DleError `DLE_LIMIT`
 */
export function writeReceipts(
  draft: EntryDraft,
  state: LatestState,
  steps: readonly Step[],
  replies: readonly Uint8Array[],
  undos: ReadonlyMap<Step, StepUndo> | undefined,
): number {
  let returned = 0;
  for (const [at, reply] of replies.entries()) {
    const step = steps[at]!;
    const { receipt } = step;
    if (receipt === undefined || isError(reply)) continue;
    if (isUndo(step)) returned += deleteReceipt(draft, state, receipt.id);
    else {
      const undo = receipt.isConditional ? undos?.get(step) : undoOf(step, reply);
      if (undo !== undefined) putReceipt(draft, receipt.id, undo);
    }
  }
  return returned;
}

function undoOf(pop: Step, reply: Uint8Array): StepUndo | undefined {
  const undo = giveBackOf(pop, reply);
  if (undo?.receipt === undefined) return undefined;
  const { database } = pop;
  const step = { commands: [undo.words], isTransaction: false, watches: [], database };
  return { step, elements: undo.elements };
}

function putReceipt(draft: EntryDraft, id: string, { step, elements }: StepUndo): void {
  const encoded = encodeSteps([step]);
  const bytes = pooledBytes(COUNT_BYTES + encoded.length);
  putNumber(bytes, 0, elements);
  bytes.set(encoded, COUNT_BYTES);
  for (let part = 0; part * PART_BYTES <= bytes.length; part++) {
    const value = bytes.subarray(part * PART_BYTES, (part + 1) * PART_BYTES);
    // A full disk accepts the receipt, because workers free space by their pops.
    draft.putFreeing(receiptKey(id, part), value);
  }
}

/** Deletes a receipt if it exists. Returns the number of its elements. */
export function deleteReceipt(draft: EntryDraft, state: LatestState, id: string): number {
  const parts = partsOf(state, id, (key) => draft.delete(key));
  return parts.length === 0 ? 0 : decodeNumber(parts[0]!.value);
}

/** Returns the step that undoes the pop, and the index of the pop. */
export function readReceipt(
  state: Pick<LatestState, 'read'>,
  id: string,
): { readonly step: Step; readonly index: number } | undefined {
  const parts = partsOf(state, id);
  if (parts.length === 0) return undefined;
  const [step] = decodeSteps(concatBytes(parts.map(({ value }) => value)).subarray(COUNT_BYTES));
  const receipt = { id, cover: undefined };
  return { step: { ...step!, usesReserve: true, receipt }, index: parts[0]!.index };
}

function partsOf(
  state: Pick<LatestState, 'read'>,
  id: string,
  found?: (key: Uint8Array) => void,
): StoredValue[] {
  const parts: StoredValue[] = [];
  for (;;) {
    const key = receiptKey(id, parts.length);
    const part = state.read(key);
    if (part === undefined) return parts;
    parts.push(part);
    found?.(key);
    if (part.value.length !== PART_BYTES) return parts;
  }
}
