import type { LogStore } from '@dle/storage';

/** The end of a survivor's log. */
export interface LogEnd {
  /** The term of the last entry. The current term says nothing, because survivors share it. */
  readonly lastTerm: number;
  readonly lastIndex: number;
  /** Both numbers in one value of fixed width, which orders logs as an election does. */
  readonly freshness: string;
}

export function endOfLog({ log, floor }: LogStore): LogEnd {
  const { lastIndex } = log;
  const lastTerm = lastIndex === floor.index ? floor.term : log.termAt(lastIndex);
  const freshness = `${`${lastTerm}`.padStart(10, '0')}.${`${lastIndex}`.padStart(16, '0')}`;
  return { lastTerm, lastIndex, freshness };
}
