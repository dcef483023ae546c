import type { WrittenView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Button, Confirmed } from './button';
import { jsonProblem, keyName, lineEndIn } from './bytes';
import { EditingSwitch, useAllowed } from './editing';
import { send } from './node';
import { useUnsaved } from './place';
import { describeFailure, isOutcomeUnknown } from './trouble';
import { askAgain } from './use-answer';

interface EditorProps {
  /** The key in hexadecimal. */
  readonly id: string;
  /** The revision of the value that the page shows. */
  readonly revision: number;
  /** Undefined if the value is not text, or is too large. */
  readonly text: string | undefined;
  readonly isCollection: boolean;
  /** The last request for the value has failed. */
  readonly isStale: boolean;
}

/** Edits or deletes a value while editing is allowed. It never overwrites a newer revision. */
export function Editor({ id, revision, text, isCollection, isStale }: EditorProps): JSX.Element {
  const isAllowed = useAllowed();
  const [draft, setDraft] = useState<{ readonly revision: number; readonly text: string }>();
  /** Whether a new revision may be this page's own write. */
  const [hasSent, setSent] = useState(false);
  const [outcome, setOutcome] = useState<string>();
  const write = async (seen: number, value: string | undefined): Promise<void> => {
    setOutcome(undefined);
    setSent(true);
    try {
      const body = JSON.stringify({ key: id, value, revision: seen });
      await send<WrittenView>('write', body);
      // The next edit must begin with the new value.
      await askAgain('value', 'keys', 'size');
      setOutcome(value === undefined ? 'Deleted.' : 'Saved.');
      setDraft(undefined);
    } catch (thrown) {
      setSent(isOutcomeUnknown(thrown));
      setOutcome(describeFailure(thrown));
      void askAgain('value', 'keys', 'size');
    }
  };
  const begin = (): void => {
    setOutcome(undefined);
    setSent(false);
    setDraft({ revision, text: text ?? '' });
  };
  const isOutdated = draft !== undefined && draft.revision !== revision;
  return (
    <div tabIndex={-1}>
      <EditingSwitch {...isAllowed} />
      {isOutdated && !hasSent && (
        <p class="problem" role="alert">
          Another client has changed the value. You see the new one above. Yours cannot replace it.
        </p>
      )}
      {draft !== undefined && (
        <Draft
          id={id}
          text={draft.text}
          canSave={isAllowed.now && !isOutdated}
          save={(value) => write(draft.revision, value.replaceAll('\n', lineEndIn(draft.text)!))}
          cancel={() => setDraft(undefined)}
        />
      )}
      {isAllowed.now && draft === undefined && (
        <div class="row">
          {isCollection ? (
            'Change its members with a Redis client.'
          ) : text === undefined || lineEndIn(text) === undefined ? (
            'Only text of up to 64 KB with uniform line endings can be edited here.'
          ) : (
            <Button act={begin} isOff={isStale} isFirst>
              {revision === 0 ? 'Create' : 'Edit'}
            </Button>
          )}
          {revision > 0 && (
            // A new revision closes the dialog, because the user has decided on another value.
            <Confirmed
              key={revision}
              label="Delete"
              question={`Delete the key ${keyName(id)}?`}
              sure="Delete this key permanently"
              act={() => write(revision, undefined)}
            />
          )}
        </div>
      )}
      <p role="status">{outcome}</p>
    </div>
  );
}

interface DraftProps {
  readonly id: string;
  readonly text: string;
  readonly canSave: boolean;
  readonly save: (text: string) => Promise<void>;
  readonly cancel: () => void;
}

function Draft({ id, text, canSave, save, cancel }: DraftProps): JSX.Element {
  const area = useRef<HTMLTextAreaElement>(null);
  const [broken, setBroken] = useState<string>();
  const [isChanged, setChanged] = useState(false);
  const [isSaving, setSaving] = useState(false);
  useLayoutEffect(() => area.current!.focus(), []);
  useUnsaved(isChanged ? id : undefined);
  const submit = async (): Promise<void> => {
    const { value } = area.current!;
    const problem = jsonProblem(value, text);
    if (problem !== undefined && broken === undefined) return setBroken(problem);
    setSaving(true);
    await save(value);
    setSaving(false);
  };
  const typed = (): void => {
    setBroken(undefined);
    setChanged(true);
  };
  return (
    <div>
      <label>
        New value
        <textarea
          ref={area}
          rows={10}
          spellcheck={false}
          readOnly={isSaving}
          defaultValue={text}
          onInput={typed}
        />
      </label>
      {broken !== undefined && (
        <p class="problem" role="alert">
          This is not valid JSON: {broken}
        </p>
      )}
      <p class="row">
        <Button class="main" act={submit} isOff={!canSave}>
          {broken === undefined ? 'Save' : 'Save anyway'}
        </Button>
        <Button act={cancel} isOff={isSaving}>
          Cancel
        </Button>
      </p>
    </div>
  );
}
