import { ADMIN_ROLE } from '@dle/protocol/internal';
import type { LogProposal, RaftNode } from '@dle/raft';
import type { LogStore } from '@dle/storage';
import { readToken } from '../../state/access/records.js';
import { membershipOf } from '../../state/records/membership.js';
import { TOKENS } from '../../state/records/system-keys.js';
import type { PeerTransport } from '../peers/peer-transport.js';
import type { MemberChanges } from './member-changes.js';

export interface SharedTokensComponents {
  readonly access: { readonly ownHashes: readonly string[] };
  readonly raft: RaftNode<LogProposal>;
  readonly store: LogStore;
  readonly transport: PeerTransport;
  readonly changes: MemberChanges;
}

/**
 * If the settings of one member have an administrator token, all members require tokens. The leader
 * writes that into the configuration, with the hashes of those tokens. So a member without one in
 * its settings neither lets everybody in, nor locks the administrator out.
 */
export class SharedTokens {
  readonly #components: SharedTokensComponents;
  #isReviewing = false;

  constructor(components: SharedTokensComponents) {
    this.#components = components;
  }

  /** The hashes in the settings of the members that answer, sorted. */
  get inSettings(): string[] {
    const { access, transport } = this.#components;
    const others = [...transport.peers].filter((peer) => peer.isAnswering);
    const theirs = others.flatMap(({ report }) => report?.adminHashes ?? []);
    return [...new Set([...access.ownHashes, ...theirs])].sort();
  }

  /** To be called regularly at the leader. The next review repeats a change that has failed. */
  async review(): Promise<void> {
    if (this.#isReviewing) return;
    this.#isReviewing = true;
    await this.update().catch(() => {});
    this.#isReviewing = false;
  }

  /** Brings the configuration up to date. @throws DleError as `MemberChanges.run` does */
  async update(): Promise<void> {
    const { raft, changes } = this.#components;
    const { adminHashes = [] } = membershipOf(raft.core.configuration?.configuration) ?? {};
    const hashes = this.inSettings;
    if (`${hashes}` === `${adminHashes}`) return;
    if (hashes.length > 0 || (await this.#mayForget())) await changes.shareAdminHashes(hashes);
  }

  /**
   * Whether a token that has left the settings of all members stops working. It stays if it is the
   * only way in, as for `open` of a directory on which a server with a token has run.
   */
  async #mayForget(): Promise<boolean> {
    const { transport, store } = this.#components;
    if ([...transport.peers].some((peer) => !peer.isAnswering || !peer.report)) return false;
    for await (const { value } of store.entries({ gte: TOKENS.gte, lt: TOKENS.lt! })) {
      if (readToken(value).role === ADMIN_ROLE) return true;
    }
    return false;
  }
}
