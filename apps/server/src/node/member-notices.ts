import { startMicrotask } from '@dle/common/internal';
import type { Rpc } from '@dle/net';
import { membersNotice } from '@dle/protocol';
import type { Access } from '../state/access/access.js';
import type { NodeState } from './node-state.js';

export interface MemberNoticesComponents {
  readonly node: NodeState;
  readonly access: Access;
}

/**
 * Tells each client the addresses of the members, when it connects and when they change. So even an
 * idle client follows a cluster that moves to other machines, and need not ask.
 */
export class MemberNotices {
  readonly #components: MemberNoticesComponents;
  /** The connections of clients, and the configuration that each was last told of. */
  readonly #clients = new Map<Rpc, number | undefined>();

  constructor(components: MemberNoticesComponents) {
    this.#components = components;
  }

  /** Adds a connection while it is being accepted. It can send only after that. */
  add(rpc: Rpc): void {
    this.#clients.set(rpc, undefined);
    startMicrotask(() => this.#tell(rpc));
  }

  remove(rpc: Rpc): void {
    this.#clients.delete(rpc);
  }

  /** To be called when the configuration may have changed. */
  review(): void {
    for (const rpc of this.#clients.keys()) this.#tell(rpc);
  }

  /** As for the status, a client needs a valid token if the cluster requires tokens. */
  mayKnowMembers(token: string | undefined): boolean {
    const { node, access } = this.#components;
    try {
      const { hash } = access.callerWith(token);
      return !access.isOn || access.knows(hash, node.completeReplica.state);
    } catch {
      // The tokens cannot be read at the moment.
      return false;
    }
  }

  #tell(rpc: Rpc): void {
    const { parts, roster, self } = this.#components.node;
    const { index, members, membership } = roster;
    const cluster = parts.member?.cluster;
    if (cluster === undefined || !this.#clients.has(rpc) || this.#clients.get(rpc) === index)
      return;
    if (!this.mayKnowMembers(rpc.hello.token)) return;
    const addresses = members.map(({ address }) => address);
    const isMember = members.some(({ id }) => id === self.id);
    try {
      rpc.send(membersNotice({ cluster, index, addresses, isMember, level: membership?.level }));
      this.#clients.set(rpc, index);
    } catch {
      // The connection is closed or full. The next review tries again.
    }
  }
}
