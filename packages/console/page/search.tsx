import type { ComponentChildren, JSX, TargetedEvent } from 'preact';

interface SearchProps {
  readonly label: string;
  readonly example?: string;
  /** The search text whose result the screen shows. */
  readonly text: string;
  readonly linkTo: (text: string) => string;
  readonly children?: ComponentChildren;
}

/**
 * A search field whose text becomes part of the address. A refresh of the page's data does not
 * disturb typing.
 */
export function Search({ label, example, text, linkTo, children }: SearchProps): JSX.Element {
  const show = (event: TargetedEvent<HTMLFormElement, SubmitEvent>): void => {
    event.preventDefault();
    window.location.hash = linkTo(`${new FormData(event.currentTarget).get('text')}`);
  };
  return (
    <form class="row" onSubmit={show}>
      <label>
        {label}
        <input
          key={text}
          name="text"
          defaultValue={text}
          placeholder={example}
          autocomplete="off"
          spellcheck={false}
        />
      </label>
      <button type="submit">Show</button>
      {children}
    </form>
  );
}
