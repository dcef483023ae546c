import type { WrittenView } from '@dle/console';
import type { JSX, TargetedEvent } from 'preact';
import { useState } from 'preact/hooks';
import { jsonProblem, lineEndIn } from './bytes';
import { EditingOff, useAllowed } from './editing';
import { send } from './node';
import { describeFailure } from './trouble';

interface EditorProps {
  /** The key in hexadecimal. */
  readonly id: string;
  /** The revision of the value that the page shows. */
  readonly revision: number;
  /** Undefined if the value is not text, or is too large. */
  readonly text: string | undefined;
  readonly isCollection: boolean;
}

/** Edits or deletes a value while editing is allowed. It never overwrites a newer revision. */
export function Editor({ id, revision, text, isCollection }: EditorProps): JSX.Element {
  const isAllowed = useAllowed();
  const [draft, setDraft] = useState<{ readonly revision: number; readonly text: string }>();
  /** The revision for which the user has asked for a delete, and has yet to confirm it. */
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
      {!isAllowed.now && <EditingOff allow={isAllowed.allow} />}
      {isAllowed.now && draft === undefined && (
        <p class="row">
          {isCollection ? (
            'Change its members with a Redis client.'
          ) : text === undefined || lineEndIn(text) === undefined ? (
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

interface DraftProps {
  readonly text: string;
  /** Another client has changed the value since editing began. */
  readonly isOutdated: boolean;
  readonly isAllowed: boolean;
  readonly save: (text: string) => void;
  readonly cancel: () => void;
}

function Draft({ text, isOutdated, isAllowed, save, cancel }: DraftProps): JSX.Element {
  const [broken, setBroken] = useState<string>();
  const submit = (event: TargetedEvent<HTMLFormElement, SubmitEvent>): void => {
    event.preventDefault();
    const area = event.currentTarget.elements.namedItem('value') as HTMLTextAreaElement;
    const problem = jsonProblem(area.value, text);
    if (problem === undefined || broken !== undefined) save(area.value);
    else setBroken(problem);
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
        <textarea
          name="value"
          rows={10}
          spellcheck={false}
          defaultValue={text}
          onInput={() => setBroken(undefined)}
        />
      </label>
      {broken !== undefined && (
        <p class="problem" role="alert">
          This is not valid JSON: {broken}
        </p>
      )}
      <p class="row">
        <button type="submit" class="main" disabled={isOutdated || !isAllowed}>
          {broken === undefined ? 'Save' : 'Save anyway'}
        </button>
        <button type="button" onClick={cancel}>
          Cancel
        </button>
      </p>
    </form>
  );
}
