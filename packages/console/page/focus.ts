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
