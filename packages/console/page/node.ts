/** Requests to the node that serves this page, and to the others when it fails. */
import type { ClusterView, ProblemView } from '@dle/console/internal';
import { recall, remember } from './memory';

/** A node that is silent for this time counts as failed, in milliseconds. */
const SILENT_MS = 6_000;
/** The timeout for the download of a value, which may be large. */
const DOWNLOAD_MS = 300_000;
/** The address of this page. It is relative, because a proxy may serve the page below a path. */
const OWN = '.';

const recalled = recall();
let { cluster } = recalled;
/** The base addresses of all consoles. Requests go to the first one. */
let consoles: readonly string[] = [OWN, ...(recalled.others ?? [])];
/** Proves the login to the other consoles, to which the browser does not send its cookie. */
let { ticket } = recalled;
let isReturning = false;

/** An error that a node has answered with, as opposed to a node that does not answer. */
export class Refusal extends Error {
  readonly code: string;
  readonly mayHaveEffect: boolean;

  constructor({ code, message, mayHaveEffect = false }: ProblemView) {
    super(message);
    this.code = code;
    this.mayHaveEffect = mayHaveEffect;
  }
}

export function needsLogin(problem: unknown): problem is Refusal {
  return problem instanceof Refusal && problem.code === 'DLE_UNAUTHENTICATED';
}

/** Records the addresses of the other consoles, and the ticket. Call it with each `ClusterView`. */
export function learnConsoles(view: ClusterView): void {
  if (view.cluster !== undefined && view.cluster !== cluster) {
    // What the browser has kept is of another cluster, which had the same address.
    [cluster, consoles, ticket] = [view.cluster, [consoles[0]!, OWN], undefined];
  }
  const found = view.consoles.map((other) => (other === window.location.origin ? OWN : other));
  consoles = [...new Set([...consoles, ...found])];
  ticket = view.login && (view.login.ticket ?? ticket);
  remember({ cluster, others: otherConsoles(), ticket });
  if (standIn() !== undefined && !isReturning) void returnToOwn();
}

/** Goes back to the page's own node if that works again. */
async function returnToOwn(): Promise<void> {
  isReturning = true;
  try {
    const view = (await (await request(OWN, 'cluster')).json()) as ClusterView;
    const isWell = view.members.some(({ id, hasProblem }) => id === view.node && !hasProblem);
    if (isWell && view.cluster === cluster) prefer(OWN);
  } catch {
    // It is still down.
  }
  isReturning = false;
}

/** Returns the address of the console that the page has failed over to, if it has. */
export function standIn(): string | undefined {
  return consoles[0] === OWN ? undefined : consoles[0];
}

/** Returns the addresses of the consoles of the other members. */
export function otherConsoles(): string[] {
  return consoles.filter((base) => base !== OWN).sort();
}

interface Sent {
  /** Makes the request a POST. */
  readonly body?: string;
  readonly timeoutMs?: number;
}

/** Rejects with a `Refusal`, or with another error if the node does not answer. */
async function request(base: string, path: string, sent: Sent = {}): Promise<Response> {
  const url = new URL(`${base}/console/${path}`, window.location.href);
  let { body } = sent;
  if (base !== OWN && ticket !== undefined) {
    url.searchParams.set('with-ticket', '');
    body = `${ticket}\n${body ?? ''}`;
  }
  const response = await fetch(url, {
    ...(body !== undefined && { method: 'POST', body }),
    headers: base === OWN ? { 'dle-page': window.location.origin } : {},
    // A redirect could lead the token to another address.
    redirect: 'error',
    // With a stricter policy, some browsers omit the origin of a POST.
    referrerPolicy: 'strict-origin',
    signal: AbortSignal.timeout(sent.timeoutMs ?? SILENT_MS),
  });
  if (response.ok) return response;
  throw await failureIn(response);
}

/**
 * Returns the error for a failed response. It may come from a proxy, which sends its own page if
 * the node is down or if it refuses the request.
 */
async function failureIn(response: Response): Promise<Error> {
  const { status } = response;
  const problem = (await response.json().catch(() => undefined)) as ProblemView | undefined;
  if (`${problem?.code}`.startsWith('DLE_')) return new Refusal(problem!);
  if (status >= 500) return new Error(`status ${status}`);
  if ([413, 414, 431].includes(status)) {
    return new Refusal({ code: 'DLE_LIMIT', message: 'the key or text is too long' });
  }
  const older = status === 404 ? ', and whether the node runs an earlier release' : '';
  const message = `status ${status} for ${response.url}; check the proxy in front of the node${older}`;
  return new Refusal({ code: 'DLE_FORBIDDEN', message });
}

/** Asks one node after the other until one answers. */
export async function ask<Answer>(path: string, sent?: Sent): Promise<Answer> {
  let failure: unknown;
  for (const base of consoles) {
    try {
      const answer = (await (await request(base, path, sent)).json()) as Answer;
      prefer(base);
      return answer;
    } catch (thrown) {
      if (thrown instanceof Refusal && !mayOthersDo(base, thrown)) {
        prefer(base);
        throw thrown;
      }
      if (!(failure instanceof Refusal)) failure = thrown;
    }
  }
  throw failure;
}

/**
 * Whether another node may accept a request that this one has refused. A node without its data
 * cannot check a login, and a node of an earlier release knows no tickets.
 */
function mayOthersDo(base: string, refusal: Refusal): boolean {
  return refusal.code === 'DLE_UNAVAILABLE' || (base !== OWN && needsLogin(refusal));
}

/**
 * Moves this console to the front of the list, and those before it, which have failed, to the end.
 */
function prefer(base: string): void {
  const at = consoles.indexOf(base);
  if (at > 0) consoles = [...consoles.slice(at), ...consoles.slice(0, at)];
}

export async function load(path: string): Promise<Blob> {
  return (await request(consoles[0]!, path, { timeoutMs: DOWNLOAD_MS })).blob();
}

/**
 * Sends a change to the current node. There is no failover, because the change could then be made
 * twice.
 */
export async function send<Answer>(path: string, body: string): Promise<Answer> {
  return (await (await request(consoles[0]!, path, { body })).json()) as Answer;
}

/** Sends the token to the address of this page, and never to another one. */
export async function logIn(token: string): Promise<void> {
  // A harmless request goes first: a node that requires TLS refuses it over plain HTTP, before the
  // token is sent. The node may have restarted with that setting since the form appeared.
  await request(OWN, 'cluster').catch((thrown: unknown) => {
    if (!needsLogin(thrown)) throw thrown;
  });
  await request(OWN, 'login', { body: token });
  prefer(OWN);
  await request(OWN, 'cluster').catch((thrown: unknown) => {
    if (!needsLogin(thrown)) return;
    const message = 'the token is right, but the login was lost: allow cookies for this address';
    throw new Refusal({ code: thrown.code, message });
  });
}

/** Rejects if the cluster has not stored the logout. */
export async function logOut(): Promise<void> {
  // Only the page's own node can delete the cookie.
  prefer(OWN);
  await ask('logout', { body: '' }).finally(() => {
    ticket = undefined;
    remember({ cluster, others: otherConsoles() });
  });
}
