import { useEffect, useState } from 'preact/hooks';
import { ask, needsLogin } from './node';

export interface Answered<Answer> {
  /** The last answer. It is kept while no node answers, and dropped when the login ends. */
  readonly answer?: Answer | undefined;
  /** When the page has asked for that answer. */
  readonly at?: Date | undefined;
  readonly problem?: Error | undefined;
}

/** All that the page shows: the path of each request, and the function that repeats it. */
const shown = new Set<{ readonly path: string; readonly again: () => unknown }>();

/** Lets `askAgain` call `again`. Returns the function that ends this. */
export function onAskAgain(path: string, again: () => unknown): () => void {
  const entry = { path, again };
  shown.add(entry);
  return () => void shown.delete(entry);
}

/** Repeats the requests with these names. Resolves when the page has their answers or problems. */
export async function askAgain(...names: readonly string[]): Promise<void> {
  const named = [...shown].filter(({ path }) => names.includes(path.split('?')[0]!));
  await Promise.all(named.map(({ again }) => again()));
}

/** Polls a node while the tab is visible. `get` fetches an answer, and is given the last one. */
export function useAnswer<Answer>(
  path: string,
  everyMs: number,
  get: (last: Answer | undefined) => Promise<Answer> = () => ask(path),
): Answered<Answer> {
  const [state, setState] = useState<Answered<Answer> & { path: string }>({ path });
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isOver = false;
    let last: Answered<Answer> = {};
    let [asked, answered] = [0, 0];
    const look = async (): Promise<void> => {
      clearTimeout(timer);
      const [turn, at] = [++asked, new Date()];
      const found = await get(last.answer).then(
        (answer) => ({ answer, at }),
        (problem: Error) => ({ ...(!needsLogin(problem) && last), problem }),
      );
      // Several requests can be in flight. A late answer must not replace a newer one.
      if (isOver || turn < answered) return;
      [answered, last] = [turn, found];
      setState({ path, ...found });
      if (turn === asked) timer = setTimeout(poll, everyMs);
    };
    const poll = (): void => void (document.hidden || look());
    poll();
    document.addEventListener('visibilitychange', poll);
    const stopAsking = onAskAgain(path, look);
    return () => {
      isOver = true;
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', poll);
      stopAsking();
    };
  }, [path, everyMs]);
  return state.path === path ? state : {};
}
