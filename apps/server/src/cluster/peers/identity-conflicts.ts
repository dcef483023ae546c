import { DleError } from '@dle/common';
import type { Roster } from './roster.js';

/**
 * Returns why a node with this id and data directory cannot be a member, or undefined if nothing is
 * wrong.
 *
 * A member keeps its data directory for life, and ids are never reused. Old information in `roster`
 * is therefore still right.
 */
export function identityConflict(
  roster: Roster,
  cluster: string,
  { id, instance }: { readonly id: number; readonly instance: string | undefined },
): DleError | undefined {
  const known = roster.member(id);
  if (known !== undefined && known.instance !== instance) {
    return new DleError(
      'DLE_WIPED_MEMBER',
      `cluster ${cluster} knows node ${id} by another data directory ` +
        `(instance ${known.instance}, not ${instance}). ${wipedAdvice(id)}`,
    );
  }
  const owner = roster.ownerOf(instance);
  if (owner === undefined || owner.id === id) return undefined;
  return new DleError(
    'DLE_DUPLICATE_ID',
    `node ${id} has a copy of the data directory of node ${owner.id}: start it with an empty one`,
  );
}

/** Returns an error if the node `self` was started with the data of another member. */
export function ownIdentityConflict(
  roster: Roster,
  self: { readonly id: number; readonly instance: string },
  directory: string,
): DleError | undefined {
  const owner = roster.ownerOf(self.instance);
  if (owner === undefined || owner.id === self.id) return undefined;
  return new DleError(
    'DLE_DUPLICATE_ID',
    `the data in ${directory} belongs to node ${owner.id}, but this is node ${self.id}. Restore ` +
      `the data of node ${self.id}. If it is lost, start an empty node under a new id and replace ` +
      `this member with 'dle member replace'`,
  );
}

/** Says what to do if a member answers with another data directory than before. */
export function wipedAdvice(id: number): string {
  return (
    `If the disk was wiped, restore its data, or start the node under a new id and replace the ` +
    `member with 'dle member replace ${id} NEW_ID@HOST:PORT'. An empty node must not vote as node ` +
    `${id}, because it does not know its earlier votes. If another node uses --id ${id}, give this ` +
    'one a different id'
  );
}
