import type { Receiver, Replied } from '../../protocol/receiver.js';
import type { GiveItem } from '../slices.js';
import { memberIn, scoreIn } from './members.js';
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

/** For each layout, the function that writes an entry of the tree to a reply. */
export const GIVE_ENTRY: Readonly<Record<Layout, GiveItem>> = {
  members: (to, entry) => to.text(memberIn(entry)),
  flat: (to, entry) => giveScored(to, 'flat', memberIn(entry), scoreIn(entry)),
  pairs: (to, entry) => giveScored(to, 'pairs', memberIn(entry), scoreIn(entry)),
};
