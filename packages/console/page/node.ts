/** Requests to the node that serves this page, and to the others when it fails. */
import type { ProblemView } from '@dle/console';

/** A node that is silent for this time counts as failed, in milliseconds. */
const SILENT_MS = 6_000;

/** Where the consoles are. The first one is asked. An empty text is the address of this page. */
let consoles: readonly string[] = [''];

/** The node has answered that it cannot do what was asked. */
export class Refusal extends Error {
  readonly code: string;
  readonly mayHaveEffect: boolean;

  constructor({ code, message, mayHaveEffect = false }: ProblemView) {
    super(message);
    this.code = code;
    this.mayHaveEffect = mayHaveEffect;
  }
}

/** To be called with the consoles of the other members. */
export function learnConsoles(others: readonly string[]): void {
  const own = window.location.origin;
  const found = others.map((other) => (other === own ? '' : other));
  consoles = [...new Set([...consoles, ...found])];
}

/** Rejects with a `Refusal`, or with another error if the node does not answer. */
async function request(base: string, path: string, init: RequestInit = {}): Promise<Response> {
  const signal = AbortSignal.timeout(SILENT_MS);
  const url = `${base}/console/${path}`;
  const response = await fetch(url, { credentials: 'include', signal, ...init });
  if (response.ok) return response;
  throw new Refusal(await problemIn(response));
}

async function problemIn(response: Response): Promise<ProblemView> {
  const text = await response.text();
  try {
    return JSON.parse(text) as ProblemView;
  } catch {
    return { code: 'DLE_UNAVAILABLE', message: text.trim() };
  }
}

/** Asks one node after the other until one answers. */
export async function ask<Answer>(path: string): Promise<Answer> {
  let failure: unknown;
  for (const base of consoles) {
    try {
      const answer = (await (await request(base, path)).json()) as Answer;
      prefer(base);
      return answer;
    } catch (thrown) {
      if (thrown instanceof Refusal) {
        prefer(base);
        throw thrown;
      }
      failure = thrown;
    }
  }
  throw failure;
}

/** Asks this node first from now on, and those that have just failed last. */
function prefer(base: string): void {
  const at = consoles.indexOf(base);
  if (at > 0) consoles = [...consoles.slice(at), ...consoles.slice(0, at)];
}

/** Returns the address of something that the browser itself loads. */
export function urlOf(path: string): string {
  return `${consoles[0]}/console/${path}`;
}

/** Sends something to the current node. Another one could do the same again. */
export async function send<Answer>(path: string, body: string): Promise<Answer> {
  return (await (await request(consoles[0]!, path, { method: 'POST', body })).json()) as Answer;
}

/** Logs in at all nodes, so that the page can go on through each of them. */
export async function logIn(token: string): Promise<void> {
  learnConsoles((await send<{ consoles: readonly string[] }>('login', token)).consoles);
  const others = consoles.slice(1);
  await Promise.allSettled(
    others.map((base) => request(base, 'login', { method: 'POST', body: token })),
  );
}
