import type { LogStore } from '@dle/storage';
import { VALUE_BYTES } from '../workload.js';
import { type Draws, KEYS_A_CALL } from './draws.js';
import { latencyOf } from './latency.js';
import { readRound } from './rounds.js';
import type { Subject } from './subject.js';

/**
 * Reads of the store. Each action has its own loop, as in a real application. In a shared loop the
 * compiler could not inline the calls.
 */
export function dleReads(opened: () => LogStore, draws: Draws): Subject {
  const target = new Uint8Array(VALUE_BYTES);
  const values = new Uint8Array(KEYS_A_CALL * VALUE_BYTES);
  const places = new Int32Array(2 * KEYS_A_CALL);

  return {
    'get-into': (count) => {
      const [store, keys, first] = [opened(), draws.byteKeys, draws.take(count)];
      let bytes = 0;
      const began = performance.now();
      for (let at = first; at < first + count; at++) bytes += store.getInto(keys[at]!, target);
      return readRound(count, began, bytes);
    },
    'get-sync': (count) => {
      const [store, keys, first] = [opened(), draws.byteKeys, draws.take(count)];
      let bytes = 0;
      const began = performance.now();
      for (let at = first; at < first + count; at++) bytes += store.getSync(keys[at]!)!.length;
      return readRound(count, began, bytes);
    },
    'get-many-sync': (count) => {
      const [store, calls] = [opened(), draws.takeCalls(count)];
      let bytes = 0;
      const began = performance.now();
      for (const keys of calls) for (const value of store.getManySync(keys)) bytes += value!.length;
      return readRound(calls.length * KEYS_A_CALL, began, bytes);
    },
    'get-many-into': (count) => {
      const [store, calls] = [opened(), draws.takeCalls(count)];
      let bytes = 0;
      const began = performance.now();
      for (const keys of calls) {
        store.getManyInto(keys, values, places);
        for (let at = 0; at < KEYS_A_CALL; at++) bytes += places[2 * at + 1]!;
      }
      return readRound(calls.length * KEYS_A_CALL, began, bytes);
    },
    'get-view': (count) => {
      const [store, keys, first] = [opened(), draws.byteKeys, draws.take(count)];
      let bytes = 0;
      const began = performance.now();
      for (let at = first; at < first + count; at++) bytes += store.getView(keys[at]!)!.length;
      return readRound(count, began, bytes);
    },
    'get-view-text': (count) => {
      const [store, keys, first] = [opened(), draws.textKeys, draws.take(count)];
      const { records } = draws;
      let bytes = 0;
      const began = performance.now();
      for (let at = first; at < first + count; at++) {
        bytes += store.getView(keys[records[at]!]!)!.length;
      }
      return readRound(count, began, bytes);
    },
    latency: (count) => {
      const [store, keys, first] = [opened(), draws.byteKeys, draws.take(count)];
      const times = new Float64Array(count);
      for (let at = 0; at < count; at++) {
        const key = keys[first + at]!;
        const start = performance.now();
        store.getInto(key, target);
        times[at] = performance.now() - start;
      }
      return latencyOf(times);
    },
  };
}
