import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';

/** What the ports of a cluster ask each other. Numbers are decimal text. */
export type PeerRequestName =
  | 'publish'
  | 'spublish'
  | 'subscribers'
  | 'shardSubscribers'
  | 'channels'
  | 'shardChannels'
  | 'patterns'
  | 'position'
  | 'cursor'
  | 'clients'
  | 'kill'
  | 'killUser'
  | 'catchUp'
  | 'unblock'
  | 'pause'
  | 'unpause'
  | 'invalidate'
  | 'slowLog'
  | 'monitor'
  | 'monitored';

export function peerRequest(name: PeerRequestName, words: Command): Command {
  return [bytesOf(name), ...words];
}

export function numberIn(word: Uint8Array | undefined): number {
  return word === undefined ? 0 : Number(latin1(word));
}

export function numberWord(value: number): Uint8Array {
  return bytesOf(`${value}`);
}

/** Encodes Latin-1 text, with one byte for each character. */
export function bytesOf(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
