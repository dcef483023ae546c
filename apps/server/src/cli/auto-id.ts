import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '@dle/cli-kit';
import { DleError } from '@dle/common';
import { withOwner } from './owner.js';

/** An id that the node has chosen itself. */
export interface ChosenId {
  readonly id: number;
  /** Whether the node was never in a cluster, so that it can still choose another id. */
  readonly isNew: boolean;
  /** Id of the lost member that this node replaces. It is stored until the replacement is done. */
  readonly lost: number | undefined;
}

/** This file is in the directory of every node that has been in a cluster. */
const IDENTITY_FILE = 'identity';
const REPLACEMENT_NOTE = /^node-(\d+)-replaces-(\d+)$/;

/**
 * Returns the id of a node that is started with `--id auto`. A node with data keeps its id. A new
 * node takes the position of its address in the sorted addresses of all members, so each node gets
 * a different id.
 *
 * @throws UsageError
 */
export function chooseId(dataDir: string, own: string, peers: readonly string[]): ChosenId {
  const found = listDirectory(dataDir);
  const names = found.flatMap((name) => /^node-(\d+)$/.exec(name)?.[1] ?? []);
  if (names.length > 1) {
    throw new UsageError(
      `${dataDir} has the data of nodes ${names.join(', ')}: choose one with --id`,
    );
  }
  const notes = found.flatMap((name) => {
    const [, id, lost] = REPLACEMENT_NOTE.exec(name) ?? [];
    return id === undefined ? [] : { id: Number(id), lost: Number(lost) };
  });
  const [note] = notes;
  if (names.length === 1 || note !== undefined) {
    const id = names.length === 1 ? Number(names[0]) : note!.id;
    const isNew = !listDirectory(join(dataDir, `node-${id}`)).includes(IDENTITY_FILE);
    return { id, isNew, lost: notes.find((each) => each.id === id)?.lost };
  }
  const addresses = [...new Set([...peers, own].map(normalizeAddress))].sort();
  return { id: addresses.indexOf(normalizeAddress(own)) + 1, isNew: true, lost: undefined };
}

/** Normalizes an address, so that two spellings of it give the same id. */
function normalizeAddress(address: string): string {
  return address
    .trim()
    .toLowerCase()
    .replace(/^(localhost|\[::1\]):/, '127.0.0.1:');
}

/** The id that the cluster offers to a new node whose id is taken. */
export interface OfferedId {
  readonly id: number;
  /** Id of the member that had the address of this node. */
  readonly lost: number | undefined;
}

/** Returns the id that the cluster offers in `error`. Undefined if the error has another cause. */
export function offeredId(error: DleError): OfferedId | undefined {
  const { nextId, lostId } = error.details ?? {};
  if (typeof nextId !== 'number') return undefined;
  return { id: nextId, lost: typeof lostId === 'number' ? lostId : undefined };
}

/**
 * Replaces the id of a node that has stored nothing. The note is written first, so that the next
 * start uses the new id even if the process ends here.
 */
export function changeId(dataDir: string, id: number, next: OfferedId): void {
  const note = next.lost === undefined ? undefined : noteName(next.id, next.lost);
  if (note !== undefined) writeFileSync(join(dataDir, note), '');
  rmSync(join(dataDir, `node-${id}`), { recursive: true, force: true });
  for (const name of listDirectory(dataDir)) {
    if (REPLACEMENT_NOTE.test(name) && name !== note) rmSync(join(dataDir, name));
  }
}

/** To be called when node `id` has replaced the member `lost`. */
export function forgetLost(dataDir: string, id: number, lost: number): void {
  rmSync(join(dataDir, noteName(id, lost)), { force: true });
}

/** Name of an empty file that stores both ids. */
function noteName(id: number, lost: number): string {
  return `node-${id}-replaces-${lost}`;
}

/**
 * Lists a directory, which may be missing. Any other error is thrown: a directory that cannot be
 * read may contain data, so the node must not choose another id.
 */
function listDirectory(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return [];
    const what = `cannot determine the id of this node: ${message}`;
    throw withOwner(new DleError('DLE_IO', what, { cause }));
  }
}
