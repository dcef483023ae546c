import type { Dice } from '@dle/common/testing';

/** Quality of the network. Each seed has its own. */
export interface NetworkPlan {
  /** Longest latency of a packet in milliseconds. */
  readonly maxLatencyMs: number;
  /** The fraction of packets that are lost and sent again. */
  readonly lost: number;
  /** The fraction of messages between nodes that arrive twice. */
  readonly doubled: number;
  /** The fraction of messages between nodes that arrive after the next one. */
  readonly overtaken: number;
  /** The fraction of packets that arrive in several pieces. */
  readonly cut: number;
  /** Bytes that one side may send before the other has read them. */
  readonly windowBytes: number;
  /** Delay in milliseconds before a lost packet is sent again. It doubles each time. */
  readonly resendMs: number;
  /** How long a packet is repeated without an answer before the connection breaks. */
  readonly giveUpMs: number;
}

export function drawNetworkPlan(dice: Dice): NetworkPlan {
  // Shuffling delivers only whole frames. Most runs do not shuffle, so that they also test
  // incomplete frames.
  const isShuffled = dice.chance(0.25);
  return {
    maxLatencyMs: dice.pick([0.2, 1, 5, 20]),
    lost: dice.pick([0, 0, 0.005, 0.03]),
    doubled: isShuffled ? dice.pick([0, 0.02, 0.2]) : 0,
    overtaken: isShuffled ? dice.pick([0, 0.02, 0.2]) : 0,
    cut: dice.pick([0, 0.05, 0.3]),
    windowBytes: dice.pick([3_000, 65_536, 1_000_000]),
    resendMs: dice.pick([20, 200]),
    giveUpMs: dice.pick([1_000, 5_000, 15_000]),
  };
}
