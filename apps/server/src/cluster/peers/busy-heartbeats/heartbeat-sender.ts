import { type Clock, DleError, type Random, silentLogger } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import {
  type Answer,
  type Control,
  nodeSockets,
  type Rpc,
  type Sockets,
  TcpClient,
} from '@dle/net';
import { TlsSockets } from '@dle/net/internal';
import type { MemberTls } from '../../../base/security/credentials.js';
import { killScript } from '../../../base/shared/busy.js';
import type {
  BeatSettings,
  BusyHeartbeatNews,
  BusyHeartbeatOrder,
  BusyHeartbeatState,
  BusyHeartbeatTarget,
  ThreadPort,
} from './heartbeat-thread.js';
import { KILL, RENEW, TERM } from './thread-requests.js';

/**
 * The backoff for reconnecting is short, so that a member that starts during a step gets busy
 * heartbeats before its first election timeout.
 */
const BACKOFF = { minMs: 20, maxMs: 400 };
/**
 * After this many milliseconds without a busy section, the thread sleeps until the next section.
 */
const CALM_MS = 1_000;

export interface BusyHeartbeatSenderComponents {
  readonly clock: Clock;
  readonly random: Random;
  /** Default: the network of this machine. */
  readonly sockets?: Sockets | undefined;
  readonly port: ThreadPort<BusyHeartbeatOrder, BusyHeartbeatNews>;
}

/**
 * Runs in the heartbeat thread, and acts for a node whose main thread is blocked by a step. It
 * sends busy heartbeats to the other members, renews sessions for a leader, and kills scripts.
 */
export class BusyHeartbeatSender {
  readonly #components: BusyHeartbeatSenderComponents;
  readonly #settings: BeatSettings;
  readonly #links = new Map<
    number,
    { readonly target: BusyHeartbeatTarget; readonly client: TcpClient }
  >();
  /** The sessions that the main thread will not end before it has read this thread's messages. */
  readonly #sessions = new Set<string>();
  #state: BusyHeartbeatState = { targets: [], beat: undefined, voters: [] };
  #tls: TlsSockets | undefined;
  /** The values of the shared counters at the last check, and when `mark` last changed. */
  #mark = 0;
  #turns = 0;
  #markedAt = 0;
  #isAsleep = false;

  constructor(components: BusyHeartbeatSenderComponents, settings: BeatSettings) {
    this.#components = components;
    this.#settings = settings;
    components.port.listen((order) => this.#obey(order));
    this.#look();
  }

  #obey(order: BusyHeartbeatOrder): void {
    switch (order.type) {
      case 'state':
        this.#state = order.state;
        this.#connect(order.state.targets);
        break;
      case 'tls':
        this.#useTls(order.tls);
        break;
      case 'sessionsLive':
        for (const id of order.ids) this.#sessions.add(id);
        break;
      case 'sessionOver':
        this.#sessions.delete(order.id);
        break;
      case 'noSessions':
        this.#sessions.clear();
        break;
      case 'wake':
        if (this.#isAsleep) this.#look();
    }
  }

  readonly #look = (): void => {
    const { clock } = this.#components;
    const { beatMs, maxBusyMs } = this.#settings;
    const isCalm = !isInSection(this.#mark) && clock.now() - this.#markedAt > CALM_MS;
    // `asleep` is set before `mark` is read, and a section changes `mark` before it reads `asleep`.
    // So at least one thread sees the other's write, and no wake-up is lost.
    if (isCalm) Atomics.store(this.#settings.asleep, 0, 1);
    const mark = Atomics.load(this.#settings.mark, 0);
    this.#isAsleep = isCalm && mark === this.#mark;
    if (this.#isAsleep) return;
    clock.setTimer(this.#look, beatMs);
    const turns = Atomics.load(this.#settings.turns, 0);
    const isBlocked = isInSection(mark) && isInSection(this.#mark) && turns === this.#turns;
    if (mark !== this.#mark) this.#markedAt = clock.now();
    this.#mark = mark;
    this.#turns = turns;
    if (isBlocked && clock.now() - this.#markedAt < maxBusyMs) this.#sendHeartbeats();
  };

  #sendHeartbeats(): void {
    const { beat } = this.#state;
    if (beat === undefined) return;
    for (const to of this.#links.keys()) {
      const rpc = this.#rpcOf(to);
      // No further heartbeat is queued for a member that has not read the earlier ones.
      if (rpc?.bufferedBytes === 0) rpc.send({ ...beat, to });
    }
  }

  #rpcOf(id: number): Rpc | undefined {
    const link = this.#links.get(id);
    const rpc = link?.client.rpc;
    return rpc?.welcome.instance === link?.target.instance ? rpc : undefined;
  }

  #useTls({ material, isOptional }: MemberTls): void {
    if (this.#tls !== undefined) this.#tls.update(material);
    else this.#tls = new TlsSockets(material, isOptional ? nodeSockets : undefined);
  }

  #connect(targets: readonly BusyHeartbeatTarget[]): void {
    const wanted = new Set(targets.map((target) => JSON.stringify(target)));
    for (const [id, { target, client }] of this.#links) {
      if (wanted.has(JSON.stringify(target))) continue;
      this.#links.delete(id);
      void client.close();
    }
    for (const target of targets) {
      if (!this.#links.has(target.id)) this.#links.set(target.id, this.#open(target));
    }
    this.#reportLinks();
  }

  readonly #reportLinks = (): void => {
    const linked = [...this.#links.keys()].filter((id) => this.#rpcOf(id) !== undefined);
    this.#components.port.post({ linked });
  };

  #open(target: BusyHeartbeatTarget): { target: BusyHeartbeatTarget; client: TcpClient } {
    const { clock, random, sockets = this.#tls } = this.#components;
    const { hello, connectTimeoutMs, maxBusyMs } = this.#settings;
    const handler = { request: (control: Control, raw: Uint8Array) => this.#answer(control, raw) };
    const client = new TcpClient(
      // Nothing is logged here: the main thread meets the same faults, and logs them.
      { clock, random, sockets, handler, logger: silentLogger },
      {
        addresses: target.addresses,
        hello: () => ({ ...hello, target: target.id }),
        connectTimeoutMs,
        // The keep-alive is long, because the member may be busy itself. The main thread notices a
        // dead connection sooner.
        keepaliveMs: maxBusyMs,
        backoff: BACKOFF,
      },
    );
    client.onConnected(this.#reportLinks);
    client.onDisconnected(this.#reportLinks);
    // The client keeps connecting in the background after this call has timed out.
    client.connect({ timeoutMs: 1 }).catch(() => {});
    return { target, client };
  }

  #answer({ op }: Control, raw: Uint8Array): Answer | Promise<Answer> {
    if (op === RENEW) return this.#renew(raw);
    if (op === KILL) return { control: { killed: killScript(this.#settings) } };
    const message = `this connection only takes '${RENEW}' and '${KILL}' requests`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }

  /**
   * Renews a session. Once the answer is sent, the session lives for its full time to live, counted
   * from the request:
   * - This leader does not end it earlier. The main thread first announces that a session is over,
   *   and then reads the renewals. This thread does the reverse, so one sees the other's message.
   * - A later leader does not either. A quorum was still in this term after the request, and a new
   *   leader gives each session its full time.
   */
  async #renew(raw: Uint8Array): Promise<Answer> {
    const { port } = this.#components;
    const id = latin1(raw);
    if (this.#sessions.has(id)) port.post(id);
    else throw notRenewed();
    port.drain();
    if (!this.#sessions.has(id) || !(await this.#confirmTerm())) throw notRenewed();
    return { control: {} };
  }

  /** Resolves with whether a quorum is still in the term of this node. */
  #confirmTerm(): Promise<boolean> {
    const { beat, voters } = this.#state;
    const { hello, connectTimeoutMs: timeoutMs } = this.#settings;
    const confirmed = new Set([hello.node]);
    const isMajority = (ids: readonly number[]): boolean =>
      2 * ids.filter((id) => confirmed.has(id)).length > ids.length;
    return new Promise((resolve) => {
      const asked = [...this.#links.keys()].map(async (id) => {
        const reply = await this.#rpcOf(id)?.request({ op: TERM }, undefined, { timeoutMs });
        if (beat === undefined || reply?.control.term !== beat.term) return;
        confirmed.add(id);
        if (voters.every(isMajority)) resolve(true);
      });
      void Promise.allSettled(asked).then(() => resolve(false));
    });
  }
}

function isInSection(mark: number): boolean {
  return (mark & 1) === 1;
}

function notRenewed(): DleError {
  const message = 'the leader is busy, and cannot renew the session at the moment; try again';
  return new DleError('DLE_UNAVAILABLE', message, { retryable: true });
}
