import { DleError, SeededRandom } from '@dle/common';
import { turns } from '@dle/common/test-support';
import { ManualClock } from '@dle/common/testing';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Proposals, TAG_BYTES, termOf } from '../../src/member/proposals.js';

const STEPS = [
  'propose',
  'commit',
  'commitUnanswered',
  'lose',
  'refuse',
  'elect',
  'apply',
  'restore',
  'wait',
] as const;
const unavailable = () => new DleError('DLE_UNAVAILABLE', 'no leader');

it('a command is in the log as often as the outcome of its call says', async () => {
  const plans = fc.array(fc.constantFrom(...STEPS), { minLength: 40, maxLength: 80 });
  const property = fc.property(plans, async (plan) => {
    const clock = new ManualClock();
    const network: { tagged: Buffer; fail: (error: DleError) => void }[] = [];
    const log: { term: number; tagged?: Buffer }[] = [];
    const outcomes: Promise<number | string>[] = [];
    let term = 1;
    let applied = 0;
    const send = (bytes: Uint8Array) =>
      new Promise((_, fail) => network.push({ tagged: Buffer.from(bytes), fail }));
    const proposals = new Proposals<number>(
      { clock, random: new SeededRandom(1) },
      { requestTimeoutMs: 400, maxProposalBytes: 2 ** 20 },
      () => ({ term, send }),
    );
    for (const step of plan) {
      if (step === 'propose')
        outcomes.push(proposals.add(`${outcomes.length}`).catch(({ effect }) => effect));
      else if (step === 'elect') log.push({ term: ++term });
      else if (step === 'apply') {
        for (const entry of log.slice(applied)) {
          if (entry.tagged !== undefined) proposals.applied(entry.tagged, applied);
          proposals.reached(entry.term);
          applied++;
        }
      } else if (step === 'restore') {
        proposals.skipped();
        applied = log.length;
      } else if (step === 'wait') {
        clock.pass(100);
        proposals.review(unavailable);
      } else if (network.length > 0) {
        const { tagged, fail } = network.pop()!;
        if (step.startsWith('commit') && termOf(tagged) === term) log.push({ term, tagged });
        if (step === 'refuse') fail(unavailable());
        else if (step !== 'commit')
          fail(new DleError('DLE_CONNECTION_LOST', 'lost', { effect: 'unknown' }));
        await turns(1);
      }
    }
    proposals.failAll(unavailable());
    for (const [call, outcome] of (await Promise.all(outcomes)).entries()) {
      const places = log.flatMap(({ tagged }, at) =>
        tagged?.toString('utf8', TAG_BYTES) === `${call}` ? at : [],
      );
      if (outcome === 'unknown') expect(places.length).toBeLessThan(2);
      else expect(places).toEqual(outcome === 'none' ? [] : [outcome]);
    }
  });
  await fc.assert(property, { numRuns: 300 });
});
