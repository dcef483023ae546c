import { placeOf } from './place';

/** A part of the page that can take the focus, and is no stop for the Tab key. */
const PART = '[tabindex="-1"]';

/**
 * Keeps the keyboard near its work. If the element with the focus disappears, the focus goes to the
 * nearest part that is left, or to the control in it that has `data-first`.
 */
export function keepFocus(): void {
  let focused: Element | undefined;
  let parts: Element[] = [];
  document.addEventListener('focusin', ({ target }) => {
    focused = target as Element;
    parts = [];
    for (let part = focused.closest(PART); part; part = part.parentElement!.closest(PART)) {
      const near = [part, part.nextElementSibling, part.previousElementSibling];
      parts.push(...near.filter((one): one is Element => one?.matches(PART) === true));
    }
  });
  new MutationObserver(() => {
    if (focused?.isConnected !== false || document.activeElement !== document.body) return;
    const part = parts.find(({ isConnected }) => isConnected);
    const next = (part?.querySelector('[data-first]') ?? part) as HTMLElement | undefined;
    next?.focus({ preventScroll: true });
  }).observe(document.body, { childList: true, subtree: true });
}

/** A link in a row of a list. */
const ITEM = 'a[data-item]';

/** Where the user has left a list. `links`: the link that was followed, and then its neighbours. */
interface Left {
  readonly scrollY: number;
  readonly links: readonly string[];
}

/** Returns the address of the list that belongs to `hash`, which may name one of its items. */
function listOf(hash: string): string {
  const { screen, query } = placeOf(hash);
  const parts = [...query].filter(
    ([name, value]) => value !== '' && name !== 'key' && name !== 'id',
  );
  return `${screen}?${new URLSearchParams(parts.sort())}`;
}

function namesItem(hash: string): boolean {
  const { query } = placeOf(hash);
  return query.has('key') || Boolean(query.get('id'));
}

/**
 * Brings a user who returns to a list back to the row that was opened, or to its neighbour if that
 * row is gone. The rows may appear later, so it waits for them until the next gesture.
 */
export function keepPlace(): void {
  const lists = new Map<string, Left>();
  let wanted: Left | undefined;
  const items = (): HTMLAnchorElement[] => [...document.querySelectorAll<HTMLAnchorElement>(ITEM)];
  document.addEventListener('click', ({ target }) => {
    const link = (target as Element).closest<HTMLAnchorElement>(ITEM);
    if (link === null || (namesItem(link.hash) && link.hash === window.location.hash)) return;
    const all = items().map(({ hash }) => hash);
    const at = all.indexOf(link.hash);
    const left = {
      scrollY: window.scrollY,
      links: [...all.slice(at), ...all.slice(0, at).reverse()],
    };
    lists.set(listOf(window.location.hash), left);
    if (namesItem(link.hash)) lists.set(listOf(link.hash), left);
  });
  const restore = (): void => {
    if (wanted === undefined) return;
    const shown = new Map(
      items()
        .filter((one) => one.checkVisibility())
        .map((one) => [one.hash, one]),
    );
    const link = shown.get(wanted.links.find((hash) => shown.has(hash))!);
    // The item that was open alone is no list yet.
    if (link === undefined || document.querySelector('.back') !== null) return;
    window.scrollTo(0, wanted.scrollY);
    wanted = undefined;
    link.focus();
  };
  window.addEventListener('hashchange', ({ oldURL }) => {
    const { hash } = window.location;
    const isWanted = !namesItem(hash) && !document.activeElement?.closest('form');
    const old = new URL(oldURL).hash;
    const { scrollY = window.scrollY, links = [] } = lists.get(listOf(hash)) ?? {};
    wanted = isWanted ? { scrollY, links: namesItem(old) ? [old, ...links] : links } : undefined;
  });
  for (const type of ['keydown', 'pointerdown', 'wheel']) {
    window.addEventListener(type, () => {
      wanted = undefined;
    });
  }
  new MutationObserver(restore).observe(document.body, { childList: true, subtree: true });
}
