import type { Receiver, Replied } from '../../protocol/receiver.js';
import type { GiveItem } from '../slices.js';
import { memberIn, SCORE_BYTES, scoreAt, scoreIn } from './members.js';
import { giveScore } from './scores.js';

/**
 * The shape of a reply: only members, alternating members and scores, or a pair for each member.
 */
export type Layout = 'members' | 'flat' | 'pairs';

/** The layout of most commands with the option `WITHSCORES`. */
export function layoutOf(withScores: boolean, { protocol }: Receiver): Layout {
  if (!withScores) return 'members';
  return protocol === 2 ? 'flat' : 'pairs';
}

/** Begins an array of `count` members. */
export function beginScored(to: Receiver, layout: Layout, count: number): Replied {
  return to.array(layout === 'flat' ? 2 * count : count);
}

export function giveScored(to: Receiver, layout: Layout, member: string, score: number): Replied {
  if (layout === 'pairs') to.array(2);
  const replied = to.text(member);
  return layout === 'members' ? replied : giveScore(to, score);
}

export function giveEntry(to: Receiver, layout: Layout, entry: string): Replied {
  return giveScored(to, layout, memberIn(entry), scoreIn(entry));
}

const giveMember: GiveItem = (to, leaf, slot) =>
  to.part(leaf.memory, leaf.keyStart(slot) + SCORE_BYTES, leaf.keyEnd(slot));

const giveBoth: GiveItem = (to, leaf, slot) => {
  giveMember(to, leaf, slot);
  return giveScore(to, scoreAt(leaf.memory, leaf.keyStart(slot)));
};

/** For each layout, the function that writes an entry of the tree to a reply. */
export const GIVE_ENTRY: Readonly<Record<Layout, GiveItem>> = {
  members: giveMember,
  flat: giveBoth,
  pairs: (to, leaf, slot) => {
    to.array(2);
    return giveBoth(to, leaf, slot);
  },
};
