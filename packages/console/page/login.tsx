import type { JSX, TargetedEvent } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Button, useRunning } from './button';
import { logIn, logOut, otherConsoles, Refusal } from './node';

interface LoginProps {
  /** The node's explanation of why a login is needed. */
  readonly reason: string;
  readonly done: () => void;
}

/** The login form. It asks for the same token that `dle --token-file` takes. */
export function Login({ reason, done }: LoginProps): JSX.Element {
  const [problem, setProblem] = useState<Error>();
  const [isBusy, run] = useRunning();
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => input.current?.focus(), []);
  const submit = async (event: TargetedEvent<HTMLFormElement, SubmitEvent>): Promise<void> => {
    event.preventDefault();
    const token = `${new FormData(event.currentTarget).get('token')}`;
    setProblem(undefined);
    await run(() => logIn(token).then(done, setProblem));
  };
  return (
    <form onSubmit={submit}>
      <h1>This cluster needs a token</h1>
      {reason.startsWith('the login') && <p>{sentence(reason)}</p>}
      <label>
        Token of a role that may read what you want to see
        <input ref={input} name="token" type="password" autocomplete="current-password" required />
      </label>
      <p>
        <button type="submit" aria-busy={isBusy}>
          Log in
        </button>
      </p>
      {problem && (
        <p class="problem" role="alert">
          {problem instanceof Refusal ? sentence(problem.message) : <Elsewhere />}
        </p>
      )}
    </form>
  );
}

/**
 * Links to the other consoles, for when this node is down. The page sends a token only to its own
 * address, so the user has to log in at another one.
 */
function Elsewhere(): JSX.Element {
  const others = otherConsoles();
  return (
    <>
      The node at this address does not answer.{' '}
      {others.length === 0 ? 'Try again later.' : 'Log in at another one:'}
      {others.map((origin) => (
        <span key={origin} class="row">
          <a href={`${origin}/${window.location.hash}`}>{origin}</a>
        </span>
      ))}
    </>
  );
}

/** The logout button. `done` gets a warning if the login may still be valid. */
export function Logout({ done }: { readonly done: (warning?: string) => void }): JSX.Element {
  const click = (): Promise<void> =>
    logOut().then(
      () => done(),
      (thrown: unknown) => done(describeFailure(thrown)),
    );
  return (
    <Button class="logout" act={click}>
      Log out
    </Button>
  );
}

function describeFailure(thrown: unknown): string {
  if (!(thrown instanceof Refusal)) {
    return 'You are not logged out, because no node answers. Try again, or delete the cookies of this address.';
  }
  const why = thrown.code === 'DLE_TIMEOUT' ? 'it does not answer in time' : thrown.message;
  return `The cluster has not confirmed the logout: ${why}. The login may stay valid until it expires, or until its token is revoked.`;
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
