import type { Protocol } from '../../backend.js';
import { bulkText, ReplyList } from '../../protocol/reply-list.js';
import { memberIn, scoreIn } from './members.js';
import { scoreText } from './scores.js';

/** Members alone, members and scores by turns, or an array of the two for each member. */
export type Layout = 'members' | 'flat' | 'pairs';

/** The layout of most commands with the option `WITHSCORES`. */
export function layoutOf(withScores: boolean, protocol: Protocol): Layout {
  if (!withScores) return 'members';
  return protocol === 2 ? 'flat' : 'pairs';
}

/** Returns the beginning of an array of `count` members. */
export function headOf(layout: Layout, count: number): string {
  return `*${layout === 'flat' ? 2 * count : count}\r\n`;
}

/** Returns the function that encodes an entry in such an array. */
export function entryTextOf(layout: Layout, protocol: Protocol): (entry: string) => string {
  if (layout === 'members') return (entry) => bulkText(memberIn(entry));
  const head = layout === 'pairs' ? '*2\r\n' : '';
  return (entry) => head + bulkText(memberIn(entry)) + scoreText(scoreIn(entry), protocol);
}

/** Collects a reply of members of a sorted set. */
export class ScoredList extends ReplyList {
  readonly #layout: Layout;
  readonly #protocol: Protocol;

  constructor(layout: Layout, protocol: Protocol) {
    super();
    this.#layout = layout;
    this.#protocol = protocol;
  }

  addEntry(entry: string): void {
    this.addScored(memberIn(entry), scoreIn(entry));
  }

  addScored(member: string, score: number): void {
    if (this.#layout === 'pairs') {
      this.addEncoded(`*2\r\n${bulkText(member)}${scoreText(score, this.#protocol)}`);
      return;
    }
    this.add(member);
    if (this.#layout === 'flat') this.addEncoded(scoreText(score, this.#protocol));
  }
}
