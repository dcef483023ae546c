import type { WrittenView } from '@dle/console';
import type { JSX, TargetedEvent } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { lineEndIn } from './bytes';
import { Refusal, send } from './node';

/** How long a person may edit before they have to switch it on again, in milliseconds. */
const ALLOWED_MS = 600_000;

/** The end of the time for editing. All keys share it. */
let allowedUntil = 0;

export function forbidEditing(): void {
  allowedUntil = 0;
}

interface EditorProps {
  /** The key in hexadecimal. */
  readonly id: string;
  /** The revision that the person sees. */
  readonly revision: number;
  /** Undefined if the value is no text, or too large. */
  readonly text: string | undefined;
}

/** Changes a value, once the person has switched it on, and never over a newer one. */
export function Editor({ id, revision, text }: EditorProps): JSX.Element {
  const isAllowed = useAllowed();
  const [draft, setDraft] = useState<{ readonly revision: number; readonly text: string }>();
  /** The revision that the person wants to delete. */
  const [doomed, setDoomed] = useState<number>();
  const isDeleting = doomed === revision;
  const [outcome, setOutcome] = useState<string>();
  const write = async (seen: number, value: string | undefined): Promise<void> => {
    try {
      await send<WrittenView>('write', JSON.stringify({ key: id, value, revision: seen }));
      setOutcome(value === undefined ? 'Deleted.' : 'Saved.');
      setDraft(undefined);
      setDoomed(undefined);
    } catch (thrown) {
      setOutcome(describeFailure(thrown));
    }
  };
  const begin = (): void => {
    setOutcome(undefined);
    setDraft({ revision, text: text ?? '' });
  };
  return (
    <>
      {draft !== undefined && (
        <Draft
          {...draft}
          isOutdated={draft.revision !== revision}
          isAllowed={isAllowed.now}
          save={(value) => write(draft.revision, value.replaceAll('\n', lineEndIn(draft.text)!))}
          cancel={() => setDraft(undefined)}
        />
      )}
      {!isAllowed.now && (
        <p class="row">
          Editing is off.
          <button type="button" onClick={isAllowed.allow}>
            Allow for 10 minutes
          </button>
        </p>
      )}
      {isAllowed.now && draft === undefined && (
        <p class="row">
          {text === undefined || lineEndIn(text) === undefined ? (
            'Only text of up to 64 KB with uniform line endings can be edited here.'
          ) : (
            <button type="button" onClick={begin}>
              {revision === 0 ? 'Create' : 'Edit'}
            </button>
          )}
          {revision > 0 && (
            <button type="button" onClick={() => setDoomed(isDeleting ? undefined : revision)}>
              {isDeleting ? 'Keep it' : 'Delete'}
            </button>
          )}
          {isDeleting && (
            <button type="button" class="danger" onClick={() => write(revision, undefined)}>
              Delete this key permanently
            </button>
          )}
        </p>
      )}
      <p role="status">{outcome}</p>
    </>
  );
}

function describeFailure(thrown: unknown): string {
  if (!(thrown instanceof Refusal) || thrown.mayHaveEffect) {
    return 'No answer: the outcome is unknown. Check the value above.';
  }
  if (thrown.code !== 'DLE_CONFLICT') return `The node refuses: ${thrown.message}.`;
  return 'Nothing was changed: another client has changed the key meanwhile.';
}

interface DraftProps {
  readonly text: string;
  /** Another client has changed the value since editing began. */
  readonly isOutdated: boolean;
  readonly isAllowed: boolean;
  readonly save: (text: string) => void;
  readonly cancel: () => void;
}

function Draft({ text, isOutdated, isAllowed, save, cancel }: DraftProps): JSX.Element {
  const submit = (event: TargetedEvent<HTMLFormElement, SubmitEvent>): void => {
    event.preventDefault();
    const area = event.currentTarget.elements.namedItem('value') as HTMLTextAreaElement;
    save(area.value);
  };
  return (
    <form onSubmit={submit}>
      {isOutdated && (
        <p class="problem" role="alert">
          Another client has changed the value. You see the new one above. Yours cannot replace it.
        </p>
      )}
      <label>
        New value
        <textarea name="value" rows={10} spellcheck={false} defaultValue={text} />
      </label>
      <p class="row">
        <button type="submit" disabled={isOutdated || !isAllowed}>
          Save
        </button>
        <button type="button" onClick={cancel}>
          Cancel
        </button>
      </p>
    </form>
  );
}

function useAllowed(): { readonly now: boolean; readonly allow: () => void } {
  const [until, setUntil] = useState(allowedUntil);
  useEffect(() => {
    const timer = setTimeout(() => setUntil(0), until - Date.now());
    return () => clearTimeout(timer);
  }, [until]);
  const allow = (): void => {
    allowedUntil = Date.now() + ALLOWED_MS;
    setUntil(allowedUntil);
  };
  return { now: until > Date.now(), allow };
}
