import { DleError, isDleError } from '@dle/common';
import type { CallLimits } from '../base/client-options.js';
import type { Session } from './session.js';
import type { Sessions } from './sessions.js';
import type { Leave, WriteGate } from './write-gate.js';

/**
 * The session of a write: one of the application, or the write session. `'required'` and
 * `'optional'` differ only at a cluster version without write sessions: see `Sessions.useForWrite`.
 */
export type SessionChoice = Session | 'required' | 'optional';

/** Sends a write, and calls `leave` when it has its place among the requests. */
export type SendIn<Result> = (
  session: Session | undefined,
  limits: CallLimits,
  leave: Leave,
) => Promise<Result>;

/**
 * Sends a write in its session, after all earlier writes. If a session of the client itself has
 * ended, the write had no effect, and is sent again in a new one.
 */
export function sendInOrder<Result>(
  { gate, sessions }: { readonly gate: WriteGate; readonly sessions: Sessions },
  { name, deletes }: { readonly name: string; readonly deletes: boolean },
  choice: SessionChoice,
  limits: CallLimits,
  sendIn: SendIn<Result>,
): Promise<Result> {
  const write = { number: gate.nextNumber(), deletes };
  /** The session in which the write was sent. Undefined while the write waits at the gate. */
  let sentIn: Session | undefined;
  const enter = (remaining: CallLimits, leaveGate: Leave): Promise<Result> => {
    const leave: Leave = (used) => {
      sentIn = used;
      leaveGate(used);
    };
    const send = (used: Session | undefined, left: CallLimits) => sendIn(used, left, leave);
    sentIn = undefined;
    if (typeof choice !== 'string') return sessions.use(choice, remaining, send);
    return sessions.useForWrite(choice === 'required', remaining, send, () => sentIn === undefined);
  };
  const sent = gate.hold(write, limits, enter);
  if (typeof choice !== 'string') return sent;
  const repeat = (thrown: unknown): Promise<Result> => {
    if (sentIn === undefined || !isDleError(thrown, 'DLE_SESSION_ENDED')) throw thrown;
    if (!gate.mayRepeat(write.number, sentIn)) throw overtakenError(name, thrown);
    return gate.hold(write, limits, enter).catch(repeat);
  };
  return sent.catch(repeat);
}

function overtakenError(name: string, cause: DleError): DleError {
  const message =
    `the ${name} had no effect, because the session of the client had ended. ` +
    'It was not sent again, since later writes have passed it: call again';
  return new DleError('DLE_UNAVAILABLE', message, { cause, retryable: true });
}
