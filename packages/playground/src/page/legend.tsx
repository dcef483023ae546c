import type { JSX } from 'preact';

const SIGNS: readonly (readonly [string, JSX.Element])[] = [
  ['vote', <rect key="vote" x="2" y="2" width="12" height="12" />],
  ['entries or state', <circle key="entries" cx="8" cy="8" r="7" />],
  ['heartbeat or answer', <circle key="other" class="hollow" cx="8" cy="8" r="4" />],
  ['cut link', <path key="cut" class="cross" d="M3 3l10 10m0 -10l-10 10" />],
];

/** Explains the messages and links between the nodes, and the word "term". */
export function Legend(): JSX.Element {
  return (
    <ul class="legend hint" aria-label="Legend">
      {SIGNS.map(([name, sign]) => (
        <li key={name}>
          <svg viewBox="0 0 16 16" aria-hidden="true">
            {sign}
          </svg>
          {name}
        </li>
      ))}
      <li>Each colour is a term: a numbered period with at most one leader.</li>
    </ul>
  );
}
