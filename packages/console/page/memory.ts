/** What the browser keeps, so that Back and a reload work while the page's own node is down. */

const FILES = ['./', 'console.js', 'console.css', 'icon.svg'];

export interface Memory {
  readonly cluster?: string | undefined;
  /** The addresses of the other consoles. */
  readonly others?: readonly string[];
  /** Only this tab keeps the ticket. */
  readonly ticket?: string | undefined;
}

/** The consoles that the copy of the page may use. Its content security policy names them. */
let copiedFor = '';

export function recall(): Memory {
  try {
    const known = JSON.parse(localStorage.getItem('dle') ?? '{}') as Memory;
    return { ...known, ticket: sessionStorage.getItem('dle') || undefined };
  } catch {
    // The browser allows no storage.
    return {};
  }
}

export function remember({ ticket = '', ...known }: Memory): void {
  try {
    localStorage.setItem('dle', JSON.stringify(known));
    sessionStorage.setItem('dle', ticket);
  } catch {
    // The page then fails over only while it stays open.
  }
  const others = `${known.others ?? ''}`;
  if (others === copiedFor) return;
  copiedFor = others;
  // This fails if the node is down. Browsers also allow it only on localhost and over HTTPS.
  copyPage().catch(() => {});
}

async function copyPage(): Promise<void> {
  await (await caches.open('dle')).addAll(FILES);
  await navigator.serviceWorker.register('worker.js');
}
