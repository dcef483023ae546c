import { isError } from '@dle/common/internal';
import type { Warn } from './logging.js';

/**
 * Calls a listener of the application. Turns its error into a warning, so that it does not end the
 * process. `name` describes the listener.
 */
export async function callListener<Event>(
  warn: Warn,
  name: string,
  listener: (event: Event) => unknown,
  event: Event,
): Promise<void> {
  try {
    await listener(event);
  } catch (thrown) {
    const detail = isError(thrown) ? (thrown.stack ?? thrown.message) : String(thrown);
    warn(`a ${name} of a dle client has failed`, detail);
  }
}
