import { useEffect, useLayoutEffect, useState } from 'preact/hooks';

/**
 * The current screen and its parameters: the part of the address after `#`, such as
 * `keys?begins=orders/`.
 */
export interface Place {
  readonly screen: string;
  readonly query: URLSearchParams;
}

/** The key whose value the user has edited and not saved, in hexadecimal. */
let unsaved: string | undefined;

export function usePlace(): Place {
  const [hash, setHash] = useState(window.location.hash);
  useEffect(() => {
    const changed = ({ oldURL }: HashChangeEvent): void => {
      const next = window.location.hash;
      const dropsDraft = unsaved !== undefined && placeOf(next).query.get('key') !== unsaved;
      if (!dropsDraft || window.confirm('Discard the value that you have not saved?'))
        setHash(next);
      else window.history.replaceState(null, '', oldURL);
    };
    window.addEventListener('hashchange', changed);
    return () => window.removeEventListener('hashchange', changed);
  }, []);
  return placeOf(hash);
}

export function placeOf(hash: string): Place {
  const [screen = '', query] = hash.slice(1).split(/\?(.*)/s);
  return { screen, query: new URLSearchParams(query) };
}

/** While `key` is given, the page asks before the user leaves its value. */
export function useUnsaved(key: string | undefined): void {
  useLayoutEffect(() => {
    if (key === undefined) return;
    const ask = (event: Event): void => event.preventDefault();
    unsaved = key;
    window.addEventListener('beforeunload', ask);
    return () => {
      unsaved = undefined;
      window.removeEventListener('beforeunload', ask);
    };
  }, [key]);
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

/** The properties of a screen that names commands. */
export interface ScreenProps {
  readonly place: Place;
  readonly isDirectory: boolean;
}

/** Returns the flag with which a command reaches what the page shows. */
export function endpointsFlag(isDirectory: boolean): string {
  return isDirectory ? ' --endpoints DIRECTORY' : '';
}
