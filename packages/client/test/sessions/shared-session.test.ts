import { getEventListeners } from 'node:events';
import { systemClock } from '@dle/common';
import { expect, it, vi } from 'vitest';
import { Notifier } from '../../src/base/notifier.js';
import type { Session } from '../../src/sessions/session.js';
import { SharedSession } from '../../src/sessions/shared-session.js';

it('a call that has waited for a session leaves no wait behind', async () => {
  const { signal } = new AbortController();
  const session = { signal: new AbortController().signal } as Session;
  const pool = { closed: false, closing: new Notifier(systemClock), lateError: vi.fn() };
  const shared = new SharedSession({ clock: systemClock, pool, open: async () => session });
  expect(await shared.get({ timeoutMs: 3_600_000, signal })).toBe(session);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
