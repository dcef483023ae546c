import { type Action, type Plan, parseActions } from '../run/plan.js';
import type { Change } from '../run/run.js';

/** A caption of a story. */
export interface Beat {
  /**
   * The caption appears after the change with this text. Until then, the previous caption is shown.
   */
  readonly after: string;
  readonly say: string;
  /** A button with which the reader causes the next change. */
  readonly press?: string;
  readonly ask?: Question;
  /** Whether the caption answers the last question. */
  readonly isAnswer?: boolean;
}

interface Question {
  readonly text: string;
  readonly choices: readonly string[];
  readonly right: string;
}

export interface Story {
  readonly title: string;
  readonly plan: Plan;
  /** The captions, in their order. */
  readonly beats: readonly Beat[];
}

/** Returns how many captions have appeared after these changes. */
export function countBeats({ beats }: Story, changes: readonly Change[]): number {
  let count = 0;
  for (const { text } of changes) if (text === beats[count]?.after) count++;
  return count;
}

/** Returns the plan of a story. Its actions are written as in links. */
export function planOf(
  setup: Omit<Plan, 'actions'> & { readonly actions: string },
): Plan & { readonly actions: readonly Action[] } {
  const { voters, spares = 0 } = setup;
  return { ...setup, actions: parseActions(setup.actions, voters + spares) };
}
