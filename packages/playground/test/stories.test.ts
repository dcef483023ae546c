import { describe, expect, it } from 'vitest';
import { Run } from '../src/run/run.js';
import type { NodeView, View } from '../src/run/view.js';
import { STORIES } from '../src/stories/stories.js';
import { countBeats } from '../src/stories/story.js';
import { ENDS } from './ends.js';

const LONGEST_MS = 3_000;

/** Plays a story to its last caption. Calls `look` after each event with the number of captions. */
function play(number: number, look: (captions: number, run: Run) => void = () => {}): Run {
  const story = STORIES[number - 1]!;
  const run = new Run(story.plan);
  let captions = 0;
  while (captions < story.beats.length && run.now < LONGEST_MS && run.next()) {
    captions = countBeats(story, run.changes);
    look(captions, run);
  }
  return run;
}

const node = (view: View, id: number): NodeView => view.nodes[id - 1]!;
const leads = (id: number) => (view: View) =>
  node(view, id).isUp && node(view, id).role === 'leader';
const has =
  (label: string, ...ids: number[]) =>
  (view: View) =>
    ids.every((id) => node(view, id).entries.some((entry) => entry.label === label));
const isSafe = (label: string) => (view: View) =>
  view.nodes.some(({ entries }) => entries.some((entry) => entry.label === label && entry.isSafe));
const wasTold = (name: string, answer: string) => (view: View) =>
  view.writes.some((write) => write.name === name && write.answer === answer);
const asks =
  (...ids: number[]) =>
  (view: View) =>
    ids.every((id) => node(view, id).role === 'candidate');
const not = (holds: (view: View) => boolean) => (view: View) => !holds(view);

/** What captions claim, and how the state shows it: story, caption, words, check. */
const CLAIMS: readonly (readonly [number, number, string, (view: View) => boolean])[] = [
  [1, 1, 'the leader copied it to the others', has('a=1', 1, 2, 3)],
  [1, 2, 'now none arrives', (view) => ![1, 2, 3].some((id) => leads(id)(view))],
  [1, 4, 'a=1 was on a majority', (view) => isSafe('a=1')(view) && has('a=1', 1, 3)(view)],
  [1, 4, 'node 3 leads', leads(3)],
  [2, 3, 'Nodes 1, 2 and 4 ask for votes', asks(1, 2, 4)],
  [3, 1, 'Node 2 leads', leads(2)],
  [3, 1, 'a=1 is safe', isSafe('a=1')],
  [3, 2, 'cannot copy it', not(has('a=2', 1))],
  [3, 3, 'gave up', not(leads(2))],
  [3, 3, 'the outcome of a=2 is unknown', wasTold('a=2', 'unknown')],
  [3, 4, 'elected node 3', leads(3)],
  [3, 4, 'node 2 has a=2', has('a=2', 2)],
  [3, 5, 'replaced a=2', not(has('a=2', 2))],
  [4, 1, 'copied x to one other node', has('x', 1, 2)],
  [4, 2, 'Node 1 leads again', leads(1)],
  [4, 3, 'x is on nodes 1, 2 and 3', has('x', 1, 2, 3)],
  [4, 3, 'Is x safe', not(isSafe('x'))],
  [4, 5, 'Node 5 can win', leads(5)],
  [4, 6, 'it is gone', (view) => isSafe('y')(view) || not(has('x', 2))(view)],
  [5, 2, 'whose disk does not answer', (view) => node(view, 2).hasSlowDisk],
  [5, 3, 'Nodes 1 and 3 have a=1', has('a=1', 1, 3)],
  [5, 4, 'the outcome is unknown', wasTold('a=1', 'unknown')],
  [5, 5, 'a=1 is on the new leader', (view) => leads(1)(view) && isSafe('a=1')(view)],
  [6, 2, 'It does not vote yet', (view) => !node(view, 4).votes],
  [6, 4, 'every decision', (view) => node(view, 1).votes && node(view, 4).votes],
  [6, 5, 'decide alone', (view) => !node(view, 1).votes && node(view, 4).votes],
  [6, 6, 'Node 4 votes in place', (view) => !node(view, 1).votes && node(view, 4).votes],
  [7, 3, 'stayed in term 2', (view) => node(view, 1).term === 2 && leads(2)(view)],
  [8, 2, 'Nodes 2 and 3 are a majority', (view) => !node(view, 1).isUp],
  [8, 3, 'node 1 lacks them', not(has('a=1', 1))],
  [8, 5, 'It got the whole state', has('a=12', 1)],
];

describe.each(STORIES.map((story, position) => ({ ...story, number: position + 1 })))(
  'story $number, $title',
  ({ number, beats }) => {
    it('reaches all its captions, always by the same steps', () => {
      const run = play(number);
      const missing = beats[countBeats(STORIES[number - 1]!, run.changes)]?.after;
      expect(missing).toBeUndefined();
      expect(run.broken).toBeUndefined();
      const end = `story=${number}&event=${run.event}&run=${run.fingerprint}`;
      expect(end).toBe(ENDS[number - 1]);
    });

    it('has captions that are true as long as they are shown', () => {
      const claims = CLAIMS.filter(([story]) => story === number);
      play(number, (captions, run) => {
        for (const [, caption, words, holds] of claims.filter(([, shown]) => shown === captions)) {
          const { say, ask } = beats[caption - 1]!;
          expect(`${say} ${ask?.text}`).toContain(words);
          expect(holds(run.view()), `${words}, at ${run.now} ms`).toBe(true);
        }
      });
    });

    it('asks a question with an answer, and ends with a summary', () => {
      const asked = beats.findIndex(({ ask }) => ask !== undefined);
      const { ask } = beats[asked]!;
      expect(ask!.choices).toContain(ask!.right);
      expect(beats.findIndex(({ isAnswer }) => isAnswer)).toBeGreaterThan(asked);
      expect(beats.at(-1)!.ask).toBeUndefined();
    });
  },
);
