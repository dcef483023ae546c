import { DleError } from '@dle/common';
import type {
  Acceptor,
  Answer,
  Control,
  Hello,
  PeerTls,
  Rpc,
  RpcHandler,
  Verdict,
  Welcome,
} from '@dle/net';
import { commonProtocol, parseAddress } from '@dle/net';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import type { Credentials } from '../base/security/credentials.js';
import { outdated } from '../base/shared/cluster-version.js';
import { MASTER } from '../cluster/leader/master-keeper.js';
import { acceptChoice, CHOSEN } from '../cluster/leader/operator-choice.js';
import { waitForReadIndex } from '../cluster/leader/read-index.js';
import {
  answerClock,
  answerIdentify,
  CLOCK,
  callerIn,
  FORMING_LANE,
  type NodeInfo,
} from '../cluster/peers/identify.js';
import { identityConflict } from '../cluster/peers/identity-conflicts.js';
import { BUSY_HEARTBEAT_LANE, SNAPSHOT_LANE } from '../cluster/peers/peer.js';
import type { Availability } from '../cluster/raft/availability.js';
import { REPAIR_PERMIT } from '../cluster/repair/repair-permits.js';
import type { ClientApi } from '../ports/api/client-api.js';
import { CONSOLE, type DirectoryConsole } from '../ports/http/directory-console.js';
import type { Access } from '../state/access/access.js';
import { replacement } from '../state/records/membership.js';
import { MemberNotices } from './member-notices.js';
import type { NodeState } from './node-state.js';

/** Maximum number of addresses of other members in a welcome, which has to be small. */
const MAX_OTHERS = 4;

export interface NodeAcceptorComponents {
  readonly node: NodeState;
  readonly api: ClientApi;
  readonly credentials: Pick<Credentials, 'checkPeer'>;
  readonly access: Access;
  /** Undefined unless clients can come through the directory of the node. */
  readonly console: () => DirectoryConsole | undefined;
  readonly availability: Pick<Availability, 'notifyIfUnfit'>;
  /**
   * Called when another node has reached this node at `address`, and asks for its identity.
   */
  readonly asked: (caller: NodeInfo, address: string) => void;
}

/** Accepts or refuses connections, and selects the handler for their requests. */
export class NodeAcceptor implements Acceptor {
  readonly #components: NodeAcceptorComponents;
  /** Connections from members. */
  readonly #members = new Set<Rpc>();
  readonly #notices: MemberNotices;

  constructor(components: NodeAcceptorComponents) {
    this.#components = components;
    this.#notices = new MemberNotices(components);
  }

  hello(hello: Hello, _remote = '', tls?: PeerTls): Welcome {
    const { node, credentials, api } = this.#components;
    const { self } = node;
    // Clients need no check here: `Admission` has checked their certificates.
    if (hello.role === 'member') credentials.checkPeer(hello, tls, this.#hostOf(hello));
    const cluster = node.parts.member?.cluster;
    if (hello.target !== undefined && hello.target !== self.id) {
      throw refused('DLE_HELLO_REFUSED', `this is node ${self.id}, not node ${hello.target}`);
    }
    const tooOld = hello.role === 'member' && outdated(hello.node ?? 0, hello.level);
    if (tooOld) throw tooOld;
    if (hello.role === 'member' && hello.lane !== FORMING_LANE) {
      this.#refuseReplaced(hello.cluster);
      if (cluster === undefined) this.#checkFormingCaller(hello);
      else this.#checkMember(hello, cluster);
    }
    const protocol = commonProtocol(hello.protocol);
    const { id, instance } = self;
    const knowsMarks = hello.role === 'client' && hello.level !== undefined;
    const era = knowsMarks && { era: api.era };
    const welcome = { protocol, node: id, instance, level: NEWEST_CLUSTER_VERSION, ...era };
    if (cluster === undefined) return welcome;
    const others = hello.role === 'client' ? this.#othersFor(hello) : [];
    return { ...welcome, cluster, ...(others.length > 0 && { others }) };
  }

  /** Returns the addresses of members that a client can ask while this node is busy. */
  #othersFor({ level, token }: Hello): readonly string[] {
    const { node } = this.#components;
    if (level === undefined || node.parts.member?.transport.busyHeartbeats.isNeeded !== true)
      return [];
    if (!this.#notices.mayKnowMembers(token)) return [];
    const others = node.roster.members.filter(({ id }) => id !== node.self.id);
    return others.slice(0, MAX_OTHERS).map(({ address }) => address);
  }

  accepted(rpc: Rpc): RpcHandler {
    const { api, access, availability, node } = this.#components;
    const { formation, member } = node.parts;
    const { role, lane } = rpc.hello;
    if (role === 'client') {
      const caller = access.callerWith(rpc.hello.token);
      caller.address = rpc.remote;
      if (rpc.hello.level !== undefined) this.#notices.add(rpc);
      return {
        request: (control, raw, rpc) => {
          // Only a connection through the directory has no port.
          const relayed = control.op === CONSOLE && rpc.remote.endsWith(':0');
          const answer = relayed ? this.#components.console()?.answer(control, raw) : undefined;
          if (answer !== undefined) return answer;
          availability.notifyIfUnfit(rpc);
          return api.handle(control, raw, rpc, caller);
        },
        closed: () => this.#notices.remove(rpc),
      };
    }
    if (lane === FORMING_LANE) {
      return { request: (control) => this.#answerForming(control) };
    }
    if (formation !== undefined) {
      formation.addCaller(rpc);
      return { closed: (_, reason) => formation.removeCaller(rpc, reason) };
    }
    this.#members.add(rpc);
    member?.transport.addInbound(rpc);
    const left = (): void => {
      this.#members.delete(rpc);
      member?.transport.removeInbound(rpc);
    };
    if (lane === SNAPSHOT_LANE) {
      if (member === undefined) return { closed: left };
      const { receiver } = member;
      return { request: (control, raw) => receiver.handle(control, raw, rpc), closed: left };
    }
    const toRaft = member?.transport.handler();
    if (lane === BUSY_HEARTBEAT_LANE && member !== undefined) {
      const { transport } = member;
      const request = (control: Control): Answer => transport.answerThread(control);
      return { ...toRaft, request, closed: left };
    }
    return {
      // The messages of Raft have no `op`.
      message: (control, raw, rpc) =>
        control.op === undefined
          ? toRaft?.message?.(control, raw, rpc)
          : api.handleMessage(control, rpc),
      request: (control, raw, rpc) => {
        if (control.op === CLOCK) {
          // Only members get the hashes, so they are no part of `clockInfo`.
          const adminHashes = access.ownHashes;
          const answer = answerClock(node.clockInfo);
          return adminHashes.length > 0 ? { control: { ...answer.control, adminHashes } } : answer;
        }
        if (control.op === CHOSEN && node.consensus) return acceptChoice(node.consensus);
        if (control.op === MASTER && member) return member.master.answer(control);
        return api.handleForwarded(control, raw, rpc);
      },
      closed: left,
    };
  }

  /**
   * Checks the token of a client. A node that is behind may not know a new token, so it catches up
   * before it refuses a token.
   */
  async isAuthenticated({ role, token }: Hello): Promise<Verdict> {
    const { access, node } = this.#components;
    if (role === 'member' || !access.isOn) return true;
    if (token === undefined) return false;
    const { hash } = access.callerWith(token);
    const isKnown = (): boolean => access.knows(hash, node.completeReplica.state);
    try {
      if (isKnown()) return true;
      const raft = node.running?.raft;
      if (raft === undefined) return undefined;
      await waitForReadIndex(raft, raft.isLeader ? 'linearizable' : 'follower');
      return isKnown();
    } catch {
      return undefined;
    }
  }

  /**
   * Closes connections that would be refused now. The members or the cluster version may have
   * changed since they were accepted.
   */
  review(): void {
    this.#notices.review();
    const { member: self } = this.#components.node.parts;
    if (self === undefined) return;
    for (const member of this.#members) {
      const refusal = this.#refusalOf(member.hello, self.cluster);
      // `PeerTransport` closes the connections of the removed members that it knows.
      const isKnown = self.transport.peer(member.hello.node ?? 0) !== undefined;
      if (refusal === undefined || (isKnown && refusal.code === 'DLE_MEMBER_REMOVED')) continue;
      member.close(refusal);
    }
  }

  /**
   * Answers a node that looks for its cluster, or a damaged member that asks for a repair permit.
   */
  #answerForming(control: Control): Answer | Promise<Answer> {
    const { node } = this.#components;
    const { member } = node.parts;
    if (control.op === REPAIR_PERMIT && member !== undefined) {
      this.#refuseUnwanted(Number(control.node), control.cluster);
      return member.repairPermits.answer(control);
    }
    const caller = callerIn(control);
    if (caller === undefined) return answerIdentify(control, node.nodeInfo);
    return this.#answerCaller(control, caller);
  }

  /**
   * Two nodes that start at the same time must not overlook each other, so the answer waits until
   * this node has read its own files.
   */
  async #answerCaller(control: Control, caller: NodeInfo): Promise<Answer> {
    const { node, asked } = this.#components;
    if (!node.isWaiting) await node.stored.promise;
    asked(caller, `${control.address}`);
    this.#refuseUnwanted(caller.id, caller.cluster);
    return answerIdentify(control, node.nodeInfo);
  }

  /**
   * Before this node is in a cluster, it accepts connections only from members that already treat
   * it as a member. Through them it learns that it has been added.
   */
  #checkFormingCaller({ cluster, lane }: Hello): void {
    const { parts, self, isWaiting } = this.#components.node;
    const isLooking = parts.formation !== undefined;
    if (isLooking && cluster !== undefined && lane === 'control') return;
    const state = isLooking ? 'is not in a cluster yet' : 'is starting';
    const what = isWaiting ? 'waits for the repair of its data' : state;
    throw refused('DLE_UNAVAILABLE', `node ${self.id} ${what}`);
  }

  #checkMember(hello: Hello, cluster: string): void {
    if (hello.cluster !== cluster) {
      const { id } = this.#components.node.self;
      throw refused(
        'DLE_FOREIGN_CLUSTER',
        `node ${id} is in cluster ${cluster}, not in ${hello.cluster ?? 'a cluster without an id'}`,
      );
    }
    const refusal = this.#refusalOf(hello, cluster);
    if (refusal !== undefined) throw refusal;
  }

  /**
   * Refuses removed nodes, but accepts unknown ones. They may have been added while this node was
   * down, and it may learn of that only from them (Raft paper, section 6).
   */
  #refusalOf({ node = 0, instance, level }: Hello, cluster: string): DleError | undefined {
    const { roster, commit } = this.#components.node;
    return (
      identityConflict(roster, cluster, { id: node, instance }) ??
      this.#removalOf(node, cluster) ??
      outdated(node, level, roster.clusterVersion(commit))
    );
  }

  #removalOf(node: number, cluster: string): DleError | undefined {
    const { roster, commit } = this.#components.node;
    const message = `node ${node} has been removed from cluster ${cluster}`;
    return roster.isRemoved(node, commit) ? refused('DLE_MEMBER_REMOVED', message) : undefined;
  }

  /**
   * Refuses a node whose data belongs to `cluster`, if the node was removed or the cluster
   * replaced.
   */
  #refuseUnwanted(node: number, cluster: unknown): void {
    this.#refuseReplaced(cluster);
    // A node that has left the cluster still knows who left before.
    const own = this.#components.node.cluster;
    const removal = own !== undefined && own === cluster ? this.#removalOf(node, own) : undefined;
    if (removal !== undefined) throw removal;
  }

  /** Refuses the members of a cluster that the cluster of this node has replaced. */
  #refuseReplaced(cluster: unknown): void {
    const { roster } = this.#components.node;
    if (roster.replaced.every((one) => one.cluster !== cluster)) return;
    throw refused('DLE_MEMBER_REMOVED', replacement(`${cluster}`, roster.membership!.cluster));
  }

  /** Returns the host of the member that connects, if this node knows the member. */
  #hostOf({ node = 0 }: Hello): string | undefined {
    const member = this.#components.node.roster.member(node);
    return member && parseAddress(member.address).host;
  }
}

function refused(
  code: 'DLE_HELLO_REFUSED' | 'DLE_UNAVAILABLE' | 'DLE_FOREIGN_CLUSTER' | 'DLE_MEMBER_REMOVED',
  message: string,
): DleError {
  return new DleError(code, message, { retryable: code === 'DLE_UNAVAILABLE' });
}
