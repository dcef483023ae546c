import type { ComponentChildren, JSX } from 'preact';

interface TableProps {
  readonly label: string;
  /** A heading that begins with `#` marks a column of numbers. */
  readonly headings: readonly string[];
  readonly children: ComponentChildren;
}

/** A table that scrolls sideways where the screen is too narrow. */
export function Table({ label, headings, children }: TableProps): JSX.Element {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: people scroll it with the keyboard
    <section class="card scroll" aria-label={label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {headings.map((heading) => (
              <th key={heading} class={heading.startsWith('#') ? 'number' : undefined}>
                {heading.replace(/^#/, '')}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </section>
  );
}
