import { EMPTY_BYTES } from '@dle/common/internal';
import { RaftLog } from '@dle/raft';
import type { LogStore } from '@dle/storage';
import { membershipOf, type ReplacedCluster } from '../../state/records/membership.js';
import { chunksOf, type RestorableState } from './restore.js';

/**
 * Applies the whole log of a survivor of the cluster `old`, and passes the state to `use`. An entry
 * may have been acknowledged although this node has not heard that it is committed.
 */
export async function withSurvivingState<Result>(
  store: LogStore,
  old: ReplacedCluster,
  use: (state: RestorableState) => Promise<Result>,
): Promise<Result> {
  const log = new RaftLog(store);
  const { term } = await log.recover();
  const last = await log.lastWholeIndex();
  store.log.setCommit(last);
  store.apply(last);
  const membership = membershipOf((await log.latestConfiguration())?.configuration);
  const { level = 1, wantsTokens = false, replaced = [] } = membership ?? {};
  const base = store.exportSnapshot(EMPTY_BYTES);
  try {
    const state = { index: base.index, term, level, wantsTokens, replaced: [...replaced, old] };
    return await use({ ...state, chunks: chunksOf(base) });
  } finally {
    base.close();
  }
}
