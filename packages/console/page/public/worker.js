// A service worker. While the node is down or hangs, a reload gets the copy of the page from `memory.ts`.
const PATIENCE_MS = 2_000;

self.addEventListener('fetch', (event) => {
  const { request } = event;
  // Requests for data have no destination.
  if (request.destination === '') return;
  const copy = () => caches.match(request, { ignoreVary: true });
  const fetched = fetch(request).catch(async () => (await copy()) ?? Response.error());
  const late = new Promise((resolve) => setTimeout(resolve, PATIENCE_MS)).then(copy);
  event.respondWith(Promise.race([fetched, late.then((found) => found ?? fetched)]));
});
