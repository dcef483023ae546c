import { expect, it } from 'vitest';
import { listenError } from '../../src/sockets/listen-error.js';

it.each([
  [
    'EACCES',
    false,
    'this user may not listen on my-host:80: choose a port from 1024 on, or run as another user',
  ],
  [
    'EADDRNOTAVAIL',
    true,
    "'my-host' is not an address of this machine: listen on one that is, such as 127.0.0.1",
  ],
  [
    'ENOTFOUND',
    true,
    "'my-host' is not an address of this machine: listen on one that is, such as 127.0.0.1",
  ],
  ['EAI_AGAIN', true, "the DNS lookup of 'my-host' failed: retry, or listen on an IP address"],
])(
  'the error for %s says why the server cannot listen and what to do',
  (code, retryable, message) => {
    const error = listenError(Object.assign(new Error(code), { code }), 'my-host', 80);
    expect(error).toMatchObject({ code: 'DLE_INVALID_ARGUMENT', message, retryable });
  },
);
