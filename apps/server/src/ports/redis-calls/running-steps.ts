import { type Clock, equalBytes } from '@dle/common';
import { sleep } from '@dle/common/internal';
import type { Answer, Control, Rpc } from '@dle/net';
import type { SessionCall } from '@dle/protocol';
import { isUnbounded } from '@dle/redis/internal';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { WriteParts } from '../../state/writes/coordinator.js';
import { CallChains } from '../redis-steps/call-chains.js';
import { type SettleSteps, type StepsCall, writeAtLeader } from '../redis-steps/steps-write.js';

/**
 * The request by which a leader tells a member that it begins, or has ended, that member's call.
 */
export const RUNNING = 'running';
/** The number of terms for which the running call is remembered. */
const MAX_TERMS = 8;

export interface RunningStepsComponents {
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
}

/**
 * Detects a poison command: one that crashed the leader, unlike the commands queued behind it.
 * After a leader was lost, the next leader runs the retried steps that may be long one at a time,
 * and tells the node of each step when it begins and ends.
 */
export class RunningSteps {
  readonly #components: RunningStepsComponents;
  readonly #chains: CallChains;
  /** The call of this node that the leader of a term has begun and not ended. */
  readonly #byTerm = new Map<number, Pick<SessionCall, 'session' | 'sequence'>>();
  /** At the leader, this resolves when the queued calls have run. Undefined if there are none. */
  #last: Promise<void> | undefined;

  constructor(components: RunningStepsComponents) {
    this.#components = components;
    this.#chains = new CallChains(components.clock);
  }

  /** Like `writeAtLeader`, with poison detection. `node` is the member that forwarded the call. */
  write(consensus: Consensus, call: StepsCall, settle: SettleSteps, node?: number): void {
    const { busyHeartbeats } = consensus.transport;
    const { slot, steps, after, isGroup } = call;
    call.link =
      slot && steps.length > 0 ? this.#chains.add(node ?? 0, slot, after, isGroup) : undefined;
    if (busyHeartbeats.holdsBack(call.steps))
      busyHeartbeats.whenReady(() => this.#write(consensus, call, settle, node));
    else this.#write(consensus, call, settle, node);
  }

  #write(consensus: Consensus, call: StepsCall, settle: SettleSteps, node?: number): void {
    const end = call.isRetry && call.slot ? call.steps.findIndex(isUnbounded) : -1;
    const part = end < 0 ? call : { ...call, steps: call.steps.slice(0, Math.max(end, 1)) };
    const { writeParts } = consensus.coordinator;
    if (end === 0) this.#queue(() => this.#writeAlone(consensus, part, settle, node));
    else if (this.#last === undefined || !call.after) this.submit(part, writeParts, settle);
    // The call in front of this one may be in the queue.
    else this.#queue(() => this.submit(part, writeParts, settle));
  }

  /** Each call that reaches the leader passes here, so this is where tests inject faults. */
  submit(call: StepsCall, parts: WriteParts, settle: SettleSteps): void {
    writeAtLeader(call, parts, settle);
  }

  #queue(write: () => void | Promise<void>): void {
    const last = Promise.resolve(this.#last).then(async () => {
      await write();
      if (this.#last === last) this.#last = undefined;
    });
    this.#last = last;
  }

  hear({ term, session, sequence }: Control): Answer {
    this.#byTerm.delete(Number(term));
    if (session instanceof Uint8Array) {
      const call = { session: Uint8Array.from(session), sequence: Number(sequence) };
      this.#byTerm.set(Number(term), call);
    }
    if (this.#byTerm.size > MAX_TERMS) this.#byTerm.delete(this.#byTerm.keys().next().value!);
    return { control: {} };
  }

  /**
   * Whether the leader of a term between `after` and `before` was lost in the first step of `call`.
   */
  wasLostIn({ session, sequence }: SessionCall, after: number, before: number): boolean {
    for (const [term, call] of this.#byTerm) {
      const isSame = call.sequence === sequence && equalBytes(call.session, session);
      if (isSame && after < term && term < before) return true;
    }
    return false;
  }

  async #writeAlone(
    { raft, transport, coordinator }: Consensus,
    call: StepsCall,
    settle: SettleSteps,
    node: number | undefined,
  ): Promise<void> {
    const peer = transport.peer(node ?? 0);
    const rpc = peer?.isAnswering && raft.isLeader ? peer.rpc('control') : undefined;
    const control = { op: RUNNING, term: raft.core.term };
    const { session, sequence } = call.slot!;
    void this.#tell(rpc, { ...control, session, sequence });
    rpc?.flush();
    // This wait lets the notices leave the process. Waiting for an answer would cost each step of
    // all clients a round trip.
    await sleep(this.#components.clock, 1);
    await new Promise<void>((evaluated) =>
      this.submit({ ...call, evaluated }, coordinator.writeParts, (error, result) => {
        evaluated();
        settle(error, result);
      }),
    );
    void this.#tell(rpc, control);
  }

  #tell(rpc: Rpc | undefined, control: Control): Promise<unknown> | undefined {
    const timeoutMs = this.#components.electionTimeoutMs;
    // A lost notice is harmless: the step then counts as one that was only queued.
    return rpc?.request(control, undefined, { timeoutMs }).catch(() => {});
  }
}
