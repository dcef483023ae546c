import { DleError, type Logger } from '@dle/common';
import { inThisContext } from './context.js';

/** Tells the application about a problem that no call can report. */
export type Warn = (message: string, detail?: string) => void;

/** Returns a function that writes to `logger`, or without one emits warnings of the process. */
export function warningsTo(logger: Logger | undefined): Warn {
  return (message, detail) => {
    if (logger !== undefined) logger.warn(detail === undefined ? {} : { detail }, message);
    else if (detail === undefined) process.emitWarning(message);
    else process.emitWarning(message, { detail });
  };
}

/**
 * Returns the logger of an application in a form that never throws into the client.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export function checkLogger(logger: Logger | undefined): Logger | undefined {
  if (logger === undefined) return undefined;
  const method = (level: keyof Logger): Logger['info'] => {
    if (typeof logger?.[level] !== 'function') {
      const message = 'logger must have the methods debug, info, warn and error, as pino has';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    return inThisContext((fields, message) => {
      try {
        logger[level](fields, message);
      } catch (thrown) {
        process.emitWarning(`the logger of a dle client has failed: ${String(thrown)}`);
      }
    });
  };
  return {
    debug: method('debug'),
    info: method('info'),
    warn: method('warn'),
    error: method('error'),
  };
}
