import { useEffect, useState } from 'preact/hooks';

/**
 * The current screen and its parameters: the part of the address after `#`, such as
 * `keys?begins=orders/`.
 */
export interface Place {
  readonly screen: string;
  readonly query: URLSearchParams;
}

export function usePlace(): Place {
  const [hash, setHash] = useState(window.location.hash);
  useEffect(() => {
    const changed = (): void => setHash(window.location.hash);
    window.addEventListener('hashchange', changed);
    return () => window.removeEventListener('hashchange', changed);
  }, []);
  const [screen = '', query] = hash.slice(1).split(/\?(.*)/s);
  return { screen, query: new URLSearchParams(query) };
}

type Query = Readonly<Record<string, string | undefined>>;

export function keysLink(query: Query): string {
  return linkTo('keys', query);
}

/** Returns a link to a screen. */
export function linkTo(screen: string, query: Query): string {
  const given = Object.entries(query).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  return `#${screen}?${new URLSearchParams(given)}`;
}
