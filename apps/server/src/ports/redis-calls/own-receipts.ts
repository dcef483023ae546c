import { type Random, toBytes } from '@dle/common';
import { startMicrotask } from '@dle/common/internal';
import type { Step } from '@dle/redis';
import { type Cover, type CoveredPops, mayCover, type Receipt } from '@dle/redis/internal';
import type { Availability } from '../../cluster/raft/availability.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { CallRouter } from './call-router.js';
import { Stalls, type StallsComponents } from './stalls.js';
import { partsOfId, tellWitnesses } from './witnesses.js';

/** A confirmation waits this long for a call whose entry it can share, in milliseconds. */
const SHARE_MS = 50;
const CONFIRMED_AT_ONCE = 4_096;

export interface OwnReceiptsComponents extends StallsComponents {
  readonly availability: Pick<Availability, 'isCutOff'>;
  readonly random: Random;
  readonly commands: Pick<CallRouter, 'settleReceipts'>;
  readonly consensus: () => Consensus | undefined;
}

export interface OwnReceiptsOptions {
  readonly id: number;
  readonly redisRedeliver: readonly string[];
  readonly redisAtMostOnce: readonly string[];
}

class OwnReceipt implements Receipt {
  readonly origin: string;
  /** The place of the pop among those of this process. */
  readonly place: number;
  readonly isConditional: boolean;
  cover: Cover | undefined = undefined;
  isWritten = false;
  awaitsClient = false;
  needsReply = false;
  /** The term of the last attempt of the pop. */
  term = 0;
  sentAt: number | undefined = undefined;

  constructor(origin: string, place: number, isConditional: boolean) {
    this.origin = origin;
    this.place = place;
    this.isConditional = isConditional;
  }

  /** Most scripts are no pops, and never need this. */
  get id(): string {
    return this.origin + this.place;
  }
}

/**
 * The receipts of the pops of this node's clients. The node **holds** a receipt from before its pop
 * until the cluster has deleted it, or until it is certain that the client gets no reply.
 * `Redelivery` puts back the elements of the receipts that no node holds and no witness knows.
 *
 * A node gives up the receipts with `awaitsClient`, as if it had crashed, if the next commands of
 * their clients can have failed, so that these have dropped the jobs. A write fails if the node is
 * cut off, or hangs through an election. Any hang can cost a reply, because the client times out.
 */
export class OwnReceipts {
  readonly covered: readonly CoveredPops[];
  readonly #components: OwnReceiptsComponents;
  readonly #cover: Cover;
  /** The beginning of each id. Its random part keeps apart the processes of a node. */
  readonly #origin: string;
  readonly #stalls: Stalls;
  /** The places of the receipts. */
  readonly #held = new Set<number>();
  /** The receipts that are delivered, and that no call in flight confirms. */
  readonly #delivered: OwnReceipt[] = [];
  /** The receipts that each call in flight confirms, by the list of their ids. */
  readonly #confirming = new WeakMap<readonly string[], OwnReceipt[]>();
  /** The places of the delivered receipts that the witnesses are yet to hear of. */
  #untold: number[] = [];
  #pops = 0;
  #isStopped = false;
  #cancelTimer: (() => void) | undefined;
  #finished: PromiseWithResolvers<void> | undefined;

  constructor(components: OwnReceiptsComponents, options: OwnReceiptsOptions) {
    const { id, redisRedeliver, redisAtMostOnce } = options;
    const digits = (): string => components.random.nextUint32().toString(36);
    this.#components = components;
    this.#stalls = new Stalls(components);
    const counterOf = (prefix: string) => ({ prefix, bytes: toBytes(prefix), pops: 0 });
    this.covered = Array.from(new Set(redisRedeliver), counterOf);
    this.#cover = {
      redeliver: this.covered.map(({ bytes }) => bytes),
      atMostOnce: redisAtMostOnce.map((prefix) => toBytes(prefix)),
    };
    this.#origin = `${id}.${digits()}${digits()}.`;
  }

  /** See `Backend.receipts`. Only the leader knows from which of its keys a pop takes. */
  open(step: Step, isConditional: boolean): OwnReceipt | undefined {
    // A script can use keys that are not among its words.
    if (!isConditional && !mayCover(this.#cover, step.commands[0]!)) return undefined;
    const place = ++this.#pops;
    this.#held.add(place);
    return new OwnReceipt(this.#origin, place, isConditional);
  }

  close(receipt: OwnReceipt, isDelivered: boolean): void {
    const { place, cover, awaitsClient } = receipt;
    if (isDelivered && cover !== undefined) {
      this.#delivered.push(receipt);
      if (!awaitsClient) this.#untold.push(place);
    } else this.#held.delete(place);
    this.#proceed();
  }

  /** Without a witness, as in a cluster of one node, only the log can remember the replies. */
  announce(): void {
    if (this.#untold.length === 0 || this.#isStopped) return;
    const places = this.#untold;
    this.#untold = [];
    const consensus = this.#components.consensus();
    if (!consensus || !tellWitnesses(consensus, this.#origin, places))
      startMicrotask(this.#confirm);
  }

  stalledAt(): number {
    return this.#stalls.stalledAt();
  }

  hungAt(): number {
    return this.#stalls.hungAt();
  }

  holds(id: string): boolean {
    const { origin, place } = partsOfId(id);
    return origin === this.#origin && this.#held.has(place);
  }

  /**
   * Puts the receipts of an attempt into force, and returns its `StepsCall.delivered`. Pass that to
   * `reported` when the attempt has ended.
   */
  attach(steps: readonly Step[], mayConfirm: boolean): readonly string[] | undefined {
    let hasReceipts = false;
    for (const { receipt } of steps) {
      if (receipt === undefined) continue;
      receipt.cover = this.#cover;
      (receipt as OwnReceipt).term = this.#term;
      hasReceipts = true;
    }
    if (mayConfirm && this.#delivered.length > 0) return this.#takeDelivered();
    return hasReceipts ? [] : undefined;
  }

  reported(ids: readonly string[], isCommitted: boolean): void {
    const receipts = this.#confirming.get(ids);
    if (receipts === undefined) return;
    if (isCommitted) for (const { place } of receipts) this.#held.delete(place);
    else this.#delivered.push(...receipts);
    this.#proceed();
  }

  /** For a node that stops: confirms at once, and resolves when it holds no receipt. */
  finish(): Promise<void> {
    this.#finished ??= Promise.withResolvers();
    this.#confirm();
    this.#proceed();
    return this.#finished.promise;
  }

  stop(): void {
    this.#isStopped = true;
    this.#stalls.stop();
    this.#cancelTimer?.();
  }

  get #term(): number {
    return this.#components.consensus()?.raft.core.term ?? 0;
  }

  #proceed(): void {
    if (this.#held.size === 0) this.#finished?.resolve();
    if (this.#delivered.length === 0 || this.#isStopped) return;
    this.#cancelTimer ??= this.#components.clock.setTimer(this.#confirm, SHARE_MS);
  }

  readonly #confirm = (): void => {
    if (this.#delivered.length === 0) return;
    const ids = this.#takeDelivered();
    this.#components.commands.settleReceipts([], ids).then(
      () => this.reported(ids, true),
      () => this.reported(ids, false),
    );
  };

  #takeDelivered(): string[] {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    const { isCutOff } = this.#components.availability;
    const hungAt = this.#stalls.hungAt();
    const receipts = this.#delivered.splice(0, CONFIRMED_AT_ONCE).filter((receipt) => {
      const { place, awaitsClient, needsReply, sentAt, term } = receipt;
      if (!awaitsClient || sentAt === undefined) return true;
      const isInDoubt = isCutOff || (sentAt < hungAt && (needsReply || term !== this.#term));
      if (isInDoubt) this.#held.delete(place);
      return !isInDoubt;
    });
    const ids = receipts.map(({ id }) => id);
    this.#confirming.set(ids, receipts);
    return ids;
  }
}
