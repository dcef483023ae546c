import { useEffect, useState } from 'preact/hooks';
import { ask, needsLogin } from './node';

export interface Answered<Answer> {
  /** The last answer. It is kept while no node answers, and dropped when the login ends. */
  readonly answer: Answer | undefined;
  readonly problem: Error | undefined;
  /** Asks again at once. */
  readonly again: () => void;
}

/**
 * Polls a node while the tab is visible. If `update` is given, it fetches each further answer from
 * the last one.
 */
export function useAnswer<Answer>(
  path: string,
  everyMs: number,
  update?: (last: Answer) => Promise<Answer>,
): Answered<Answer> {
  const [state, setState] = useState<{
    path: string;
    answer?: Answer | undefined;
    problem?: Error;
  }>({ path });
  const [round, setRound] = useState(0);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isOver = false;
    let answer = state.path === path ? state.answer : undefined;
    const look = async (): Promise<void> => {
      clearTimeout(timer);
      if (document.hidden) return;
      try {
        answer = await (answer && update ? update(answer) : ask<Answer>(path));
        if (!isOver) setState({ path, answer });
      } catch (thrown) {
        if (needsLogin(thrown)) answer = undefined;
        if (!isOver) setState({ path, answer, problem: thrown as Error });
      }
      // Two requests can be in flight if the tab was hidden and shown again. Only one may schedule
      // the next.
      clearTimeout(timer);
      if (!isOver) timer = setTimeout(look, everyMs);
    };
    void look();
    document.addEventListener('visibilitychange', look);
    return () => {
      isOver = true;
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', look);
    };
  }, [path, everyMs, round]);
  const isCurrent = state.path === path;
  return {
    answer: isCurrent ? state.answer : undefined,
    problem: isCurrent ? state.problem : undefined,
    again: () => setRound((before) => before + 1),
  };
}
