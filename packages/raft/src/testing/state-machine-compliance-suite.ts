import assert from 'node:assert/strict';
import { SeededRandom } from '@dle/common';
import { randomBelow } from '@dle/common/internal';
import type { TestFunction } from '@dle/storage/testing';
import type { StateMachine } from '../driver/ports.js';

/** A new state machine with a log in which all entries are committed. */
export interface StateMachineUnderTest {
  readonly stateMachine: StateMachine;
  /** The last index of the log. Each call of `create` must use the same entries. */
  readonly lastIndex: number;
  /** Indexes of at least one entry of consensus. These entries do not change the state. */
  readonly neutral: readonly number[];
  /** Returns a copy of everything that a reader can see, as plain data. */
  state(): unknown;
  /** Restarts the process. `stateMachine` and `state` then refer to the new one. */
  restart(): Promise<void>;
  dispose(): Promise<void>;
}

const RUNS = 10;

/** Tests a state machine. `create` is called several times per test. */
export function stateMachineComplianceSuite(
  test: TestFunction,
  create: () => Promise<StateMachineUnderTest>,
): void {
  const using = async <T>(body: (subject: StateMachineUnderTest) => Promise<T>): Promise<T> => {
    const subject = await create();
    try {
      return await body(subject);
    } finally {
      await subject.dispose();
    }
  };
  /** Returns the initial state and the state after each entry, applied one by one. */
  const statesOf = (): Promise<unknown[]> =>
    using(async (subject) => {
      const states = [subject.state()];
      for (let index = 1; index <= subject.lastIndex; index++) {
        subject.stateMachine.apply(index);
        states.push(subject.state());
      }
      return states;
    });

  test('reports the applied index, at first 0', () =>
    using(async ({ stateMachine, lastIndex }) => {
      assert.equal(stateMachine.appliedIndex, 0);
      for (let index = 1; index <= lastIndex; index++) {
        stateMachine.apply(index);
        assert.equal(stateMachine.appliedIndex, index);
      }
    }));

  test('applies entries synchronously, and ignores entries of consensus', async () => {
    const states = await statesOf();
    await using(async (subject) => {
      assert.ok(subject.neutral.length > 0, 'the log must have entries of consensus');
      for (let index = 1; index <= subject.lastIndex; index++) {
        const before = subject.state();
        assert.deepEqual(before, states[index - 1]);
        subject.stateMachine.apply(index);
        if (subject.neutral.includes(index)) assert.deepEqual(subject.state(), before);
        else assert.notDeepEqual(subject.state(), before, `entry ${index}`);
      }
    });
  });

  test('has the same state if several entries are applied together', async () => {
    const states = await statesOf();
    for (let run = 0; run < RUNS; run++) {
      const random = new SeededRandom(run);
      await using(async (subject) => {
        const { stateMachine, lastIndex } = subject;
        for (let index = 0; index < lastIndex;) {
          const left = lastIndex - index;
          index += run === 0 ? left : 1 + randomBelow(random, left);
          stateMachine.apply(index);
          assert.equal(stateMachine.appliedIndex, index);
          assert.deepEqual(subject.state(), states[index], `after entry ${index}, run ${run}`);
        }
      });
    }
  });

  test('has the state of its applied index after a restart, and continues', async () => {
    const states = await statesOf();
    await using(async (subject) => {
      const { lastIndex } = subject;
      for (const stop of [Math.floor(lastIndex / 3), Math.floor(lastIndex / 2), lastIndex]) {
        if (subject.stateMachine.appliedIndex < stop) subject.stateMachine.apply(stop);
        await subject.restart();
        const { appliedIndex } = subject.stateMachine;
        assert.ok(appliedIndex <= lastIndex, `index ${appliedIndex} in a log of ${lastIndex}`);
        assert.deepEqual(subject.state(), states[appliedIndex], `after entry ${appliedIndex}`);
      }
      if (subject.stateMachine.appliedIndex < lastIndex) subject.stateMachine.apply(lastIndex);
      assert.deepEqual(subject.state(), states[lastIndex]);
    });
  });
}
