import { createContext, type JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { Refusal } from './node';

/** The same request would be refused with these codes again. */
const FINAL_CODES: ReadonlySet<string> = new Set([
  'DLE_FORBIDDEN',
  'DLE_INVALID_ARGUMENT',
  'DLE_KEY_TOO_LARGE',
  'DLE_LIMIT',
  'DLE_UNSUPPORTED',
  'DLE_VALUE_TOO_LARGE',
  'DLE_WRONG_TYPE',
]);

/** Whether the top of the page already says that something is wrong. */
export const IsTold = createContext(false);

/** Shows why a request has failed. */
export function Trouble({ problem }: { readonly problem: Error | undefined }): JSX.Element | null {
  if (useContext(IsTold) || problem === undefined) return null;
  return (
    <p class="problem" role="alert">
      {describe(problem)}
    </p>
  );
}

export function Loading(): JSX.Element {
  return <p class="empty loading">Loading…</p>;
}

/** Whether a change may have been made, although its request has failed. */
export function isOutcomeUnknown(thrown: unknown): boolean {
  return !(thrown instanceof Refusal) || thrown.mayHaveEffect;
}

/** Returns the message for a failed change. It says whether the change may have taken effect. */
export function describeFailure(thrown: unknown): string {
  if (isOutcomeUnknown(thrown)) {
    return 'No answer: the outcome is unknown. Check what the page shows.';
  }
  const { code, message } = thrown as Refusal;
  if (code !== 'DLE_CONFLICT') return `The node refuses: ${message}.`;
  return 'Nothing was changed: another client has changed the key meanwhile.';
}

function describe(problem: Error): string {
  const old = 'What you see may be stale. The page retries by itself.';
  if (!(problem instanceof Refusal)) return `No node answers. ${old}`;
  if (problem.code === 'DLE_TIMEOUT') return `The cluster does not answer in time. ${old}`;
  const isFinal = FINAL_CODES.has(problem.code);
  return `The node refuses: ${problem.message}.${isFinal ? '' : ` ${old}`}`;
}
