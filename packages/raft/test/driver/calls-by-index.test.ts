import { DleError } from '@dle/common';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CallsByIndex } from '../../src/driver/waiting-calls.js';

/** A waiting call in the model, which is a simple list. */
interface WaitingCall {
  readonly name: number;
  readonly index: number;
  readonly since: number;
  readonly group: number;
}

/** The size of each group that `addRun` adds. */
const BYTES = 10;

type Step =
  | { readonly type: 'all'; readonly count: number; readonly ahead: number }
  | { readonly type: 'run'; readonly count: number; readonly ahead: number }
  | { readonly type: 'settle'; readonly by: number }
  | { readonly type: 'expire'; readonly by: number }
  | { readonly type: 'failAfter'; readonly by: number }
  | { readonly type: 'fail' };

const count = fc.nat(4);
const ahead = fc.nat(3);
const by = fc.integer({ min: -1, max: 6 });
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 3, arbitrary: fc.record({ type: fc.constant('all' as const), count, ahead }) },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('run' as const), count, ahead }) },
  { weight: 4, arbitrary: fc.record({ type: fc.constant('settle' as const), by }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('expire' as const), by }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant('failAfter' as const), by }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('fail' as const) }) },
);

describe('CallsByIndex', () => {
  it('answers the same calls as a simple list', async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const waiting = new CallsByIndex();
        const told: [number, string | number][] = [];
        const expected: [number, string | number][] = [];
        let model: WaitingCall[] = [];
        let names = 0;
        let now = 0;
        let applied = 0;
        const runs = new Set<number>();
        const end = (
          isOver: (one: WaitingCall) => boolean,
          say: (one: WaitingCall) => string | number,
        ) => {
          while (model.length > 0 && isOver(model[0]!)) {
            const one = model.shift()!;
            expected.push([one.name, say(one)]);
          }
        };
        for (const [group, one] of steps.entries()) {
          now++;
          if (one.type === 'settle') {
            applied += Math.max(0, one.by);
            waiting.settleUpTo(applied);
            end(
              ({ index }) => index <= applied,
              ({ index }) => index,
            );
          } else if (one.type === 'expire') {
            const before = now - one.by;
            waiting.expire(before, () => new DleError('DLE_TIMEOUT', 'late'));
            end(
              ({ since }) => since < before,
              () => 'DLE_TIMEOUT',
            );
          } else if (one.type === 'failAfter') {
            const kept = applied + one.by;
            waiting.failAfter(kept, new DleError('DLE_OUTCOME_UNKNOWN', 'replaced'));
            for (const { name, index } of model) {
              if (index > kept) expected.push([name, 'DLE_OUTCOME_UNKNOWN']);
            }
            model = model.filter(({ index }) => index <= kept);
          } else if (one.type === 'fail') {
            waiting.failAll(new DleError('DLE_CLOSED', 'over'));
            end(
              () => true,
              () => 'DLE_CLOSED',
            );
          } else {
            const last = Math.max(applied, model.at(-1)?.index ?? 0);
            const settles = Array.from({ length: one.count }, () => {
              const name = names++;
              return (error: DleError | undefined, index: number) => {
                told.push([name, error?.code ?? index]);
              };
            });
            const first = names - one.count;
            const index = one.type === 'run' ? last + 1 : applied + one.ahead;
            // Each proposal has one to three entries, and is answered with its last index.
            let entries = 0;
            const offsets = settles.map((_, at) => {
              entries += 1 + ((one.ahead + at) % 3);
              return entries - 1;
            });
            if (one.type === 'run') {
              waiting.addRun({ settles, offsets, bytes: BYTES }, index, now);
              if (one.count > 0) runs.add(group);
            } else waiting.addAll(settles, index, now);
            const added = settles.map((_, at) => ({
              name: first + at,
              index:
                one.type === 'run'
                  ? index + offsets[at]!
                  : Math.max(index, model.at(-1)?.index ?? 0),
              since: now,
              group,
            }));
            model = [...model, ...added];
          }
          expect(told).toEqual(expected);
          expect(waiting.size).toBe(model.length);
          const held = new Set(model.map((waiter) => waiter.group).filter((id) => runs.has(id)));
          expect(waiting.bytes).toBe(held.size * BYTES);
        }
      }),
    );
  });
});
