import { type Logger, type Random, toBytes } from '@dle/common';
import { type Resolvers, withResolvers } from '@dle/common/internal';
import type { Step } from '@dle/redis';
import { type CoveredPops, hasPrefix, isPop, type Receipt } from '@dle/redis/internal';
import type { Availability } from '../consensus/availability.js';
import type { Consensus } from '../consensus/raft-runner.js';
import { LEVELS, levelOf } from '../shared/level.js';
import type { Commands } from './commands.js';
import { Stalls, type StallsComponents } from './stalls.js';

/** A confirmation waits this long for a call whose entry it can share, in milliseconds. */
const SHARE_MS = 50;
const CONFIRMED_AT_ONCE = 4_096;
const NO_PREFIXES: readonly Uint8Array[] = [];

export interface OwnReceiptsComponents extends StallsComponents {
  readonly availability: Pick<Availability, 'isCutOff'>;
  readonly random: Random;
  readonly logger: Logger;
  readonly commands: Pick<Commands, 'settleReceipts'>;
  readonly consensus: () => Consensus | undefined;
}

/** Returns the node in the id of a receipt, and the place of its pop among those of the process. */
export function originOf(id: string): { readonly node: number; readonly place: number } {
  const [node, , place] = id.split('.');
  return { node: Number(node), place: Number(place) };
}

/**
 * The receipts of the pops of this node's clients. The node **holds** a receipt from before its pop
 * until the cluster has deleted it, or until it is certain that the client gets no reply.
 * `Redelivery` puts back the elements of the receipts that no node holds.
 *
 * A node that hangs or is cut off gives up the receipts in flight, as if it had crashed. Their
 * clients may have the replies, but have failed to store the jobs elsewhere, and dropped them.
 */
export class OwnReceipts {
  readonly covered: readonly CoveredPops[];
  readonly #components: OwnReceiptsComponents;
  readonly #prefixes: readonly Uint8Array[];
  /** The beginning of each id. Its random part keeps apart the processes of a node. */
  readonly #origin: string;
  readonly #stalls: Stalls;
  /** For each receipt, the time at which its reply was sent, once that is delivered. */
  readonly #held = new Map<string, number | undefined>();
  /** The receipts that are delivered, and that no call in flight confirms. */
  readonly #delivered: string[] = [];
  #pops = 0;
  #isAllowed = false;
  #hasWarned = false;
  #isStopped = false;
  #cancelTimer: (() => void) | undefined;
  #finished: Resolvers<void> | undefined;

  constructor(
    components: OwnReceiptsComponents,
    { id, redisRedeliver }: { readonly id: number; readonly redisRedeliver: readonly string[] },
  ) {
    const digits = (): string => components.random.nextUint32().toString(36);
    this.#components = components;
    this.#stalls = new Stalls(components);
    const counterOf = (prefix: string) => ({ prefix, bytes: toBytes(prefix), pops: 0 });
    this.covered = Array.from(new Set(redisRedeliver), counterOf);
    this.#prefixes = this.covered.map(({ bytes }) => bytes);
    this.#origin = `${id}.${digits()}${digits()}.`;
  }

  /** See `Backend.receipts`. Only the leader knows from which of its keys a pop takes. */
  open(step: Step): Receipt | undefined {
    const isCovered = (word: Uint8Array, at: number): boolean =>
      at > 0 && hasPrefix(word, this.#prefixes);
    // A script can use keys that are not among its words.
    const isConditional = !isPop(step);
    if (!isConditional && !step.commands[0]!.some(isCovered)) return undefined;
    const id = this.#origin + ++this.#pops;
    this.#held.set(id, undefined);
    return { id, prefixes: NO_PREFIXES, isConditional, isWritten: false, sentAt: undefined };
  }

  close({ id, prefixes, sentAt }: Receipt, isDelivered: boolean): void {
    if (isDelivered && prefixes !== NO_PREFIXES) {
      this.#held.set(id, sentAt);
      this.#delivered.push(id);
    } else this.#held.delete(id);
    this.#proceed();
  }

  stalledAt(): number {
    return this.#stalls.stalledAt();
  }

  hungAt(): number {
    return this.#stalls.hungAt();
  }

  holds(id: string): boolean {
    return this.#held.has(id);
  }

  /**
   * Puts the receipts of an attempt into force, and returns its `StepsCall.delivered`. Pass that to
   * `reported` when the attempt has ended.
   */
  attach(steps: readonly Step[], mayConfirm: boolean): readonly string[] | undefined {
    let hasReceipts = false;
    for (const { receipt } of steps) {
      if (receipt === undefined || !this.#checkLevel()) continue;
      receipt.prefixes = this.#prefixes;
      hasReceipts = true;
    }
    if (mayConfirm && this.#delivered.length > 0) return this.#takeDelivered();
    return hasReceipts ? [] : undefined;
  }

  reported(ids: readonly string[], isCommitted: boolean): void {
    if (isCommitted) for (const id of ids) this.#held.delete(id);
    else this.#delivered.push(...ids);
    this.#proceed();
  }

  /** For a node that stops: confirms at once, and resolves when it holds no receipt. */
  finish(): Promise<void> {
    this.#finished ??= withResolvers();
    if (this.#delivered.length > 0) this.#confirm();
    this.#proceed();
    return this.#finished.promise;
  }

  stop(): void {
    this.#isStopped = true;
    this.#stalls.stop();
    this.#cancelTimer?.();
  }

  #proceed(): void {
    if (this.#held.size === 0) this.#finished?.resolve();
    if (this.#delivered.length === 0 || this.#isStopped) return;
    this.#cancelTimer ??= this.#components.clock.setTimer(this.#confirm, SHARE_MS);
  }

  readonly #confirm = (): void => {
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
    return this.#delivered.splice(0, CONFIRMED_AT_ONCE).filter((id) => {
      const isInDoubt = isCutOff || this.#held.get(id)! < hungAt;
      if (isInDoubt) this.#held.delete(id);
      return !isInDoubt;
    });
  }

  /** Whether the cluster version allows receipts. It never falls. */
  #checkLevel(): boolean {
    if (this.#isAllowed) return true;
    const { consensus, logger } = this.#components;
    const configuration = consensus()?.raft.core.configuration?.configuration;
    this.#isAllowed = levelOf(configuration) >= LEVELS.receipts;
    if (!this.#isAllowed && configuration !== undefined && !this.#hasWarned) {
      this.#hasWarned = true;
      logger.warn({}, "--redis-redeliver has no effect until 'dle upgrade finish' has run");
    }
    return this.#isAllowed;
  }
}
