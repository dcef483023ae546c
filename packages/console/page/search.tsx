import type { ComponentChildren, JSX, TargetedEvent } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { askAgain } from './use-answer';

interface SearchProps {
  readonly label: string;
  readonly example?: string;
  /** The search text whose result the screen shows. */
  readonly text: string;
  /** The names of the requests for that result. Show repeats them if the text is the same. */
  readonly shows: readonly string[];
  readonly linkTo: (text: string) => string;
  readonly children?: ComponentChildren;
}

/**
 * A search field whose text becomes part of the address. A refresh of the page's data does not
 * disturb typing.
 */
export function Search(props: SearchProps): JSX.Element {
  const { label, example, text, shows, linkTo, children } = props;
  const input = useRef<HTMLInputElement>(null);
  const [isBusy, setBusy] = useState(false);
  useLayoutEffect(() => {
    input.current!.value = text;
  }, [text]);
  const show = async (event: TargetedEvent<HTMLFormElement, SubmitEvent>): Promise<void> => {
    event.preventDefault();
    const { value } = input.current!;
    window.location.hash = linkTo(value);
    if (value !== text || isBusy) return;
    setBusy(true);
    await askAgain(...shows);
    setBusy(false);
  };
  return (
    <form class="row" onSubmit={show}>
      <label>
        {label}
        <input
          ref={input}
          name="text"
          placeholder={example}
          autocomplete="off"
          spellcheck={false}
        />
      </label>
      <button type="submit" aria-busy={isBusy}>
        Show
      </button>
      {children}
    </form>
  );
}
