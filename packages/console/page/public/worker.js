// A service worker. While the node is down, a reload gets the copy of the page from `memory.ts`.
self.addEventListener('fetch', (event) => {
  const { request } = event;
  // Requests for data have no destination.
  if (request.destination === '') return;
  const copy = async () => (await caches.match(request, { ignoreVary: true })) ?? Response.error();
  event.respondWith(fetch(request).catch(copy));
});
