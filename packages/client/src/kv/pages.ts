import { type Clock, DleError, isDleError } from '@dle/common';
import type { Reply } from '@dle/net';
import { type Envelope, releaseRequest } from '@dle/protocol';
import { keepCursorRequest } from '@dle/protocol/internal';
import { traceCall } from '../base/tracing.js';
import { type CallComponents, perform } from '../transport/call.js';
import type { NodeConnection } from '../transport/node-connection.js';
import { type Route, routeTo } from '../transport/route.js';

/** One answer of a range or a dump. */
export interface Page {
  /** Requests the next page. Undefined after the last page. */
  readonly cursor?: string | undefined;
  /** The revision at which all pages were read. */
  readonly index: number;
}

export interface PagesCall<P extends Page> {
  readonly name: 'count' | 'dump' | 'range';
  /** The nodes that can answer the first request. The node that answers it serves all pages. */
  readonly route: Route;
  /** Timeout for each page. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly request: (cursor: string | undefined) => Envelope;
  /** @throws DleError `DLE_FORMAT` */
  readonly parse: (reply: Reply) => P;
  /** Set if an application works through the pages, which may take long. */
  readonly keeper?: CursorKeeper;
}

/** Maximum size of the entries in a page, in bytes. */
export const PAGE_BYTES: number = 1024 * 1024;

/** Timeout for releasing or keeping a cursor. If that fails, the node's own timeout applies. */
const TELL_TIMEOUT_MS = 1_000;

/** A node with too many cursors ends one that has been idle for more than twice this time. */
const KEEP_MS = 2_000;

/**
 * Keeps the cursor at its node while the application takes entries of a page. An iterator that was
 * forgotten takes none, and so loses its cursor.
 */
export class CursorKeeper {
  readonly #clock: Clock;
  #connection: NodeConnection | undefined;
  #cursor: string | undefined;
  #cancel: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `cursor` is that of the page that the application gets now. Undefined between pages. */
  set(connection: NodeConnection, cursor: string | undefined): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#connection = connection;
    this.#cursor = cursor;
  }

  /** To be called for each entry that the application takes. */
  noteEntry(): void {
    if (this.#cancel !== undefined || this.#cursor === undefined) return;
    this.#cancel = this.#clock.setTimer(() => {
      this.#cancel = undefined;
      tell(this.#connection!, keepCursorRequest(this.#cursor!));
    }, KEEP_MS);
  }
}

/**
 * Returns all pages of a range or a dump, read at one revision from one node.
 *
 * @throws DleError `DLE_CURSOR_LOST`
 */
export async function* pagesOf<P extends Page>(
  components: CallComponents,
  call: PagesCall<P>,
): AsyncGenerator<P, void, undefined> {
  const first = await components.pending.add(askForPage(components, call, call.route, undefined));
  const { connection } = first;
  let { page } = first;
  components.pending.begin();
  try {
    for (;;) {
      call.keeper?.set(connection, page.cursor);
      yield page;
      call.keeper?.set(connection, undefined);
      if (page.cursor === undefined) return;
      page = await nextPage(components, call, connection, page);
    }
  } finally {
    call.keeper?.set(connection, undefined);
    components.pending.end();
    if (page.cursor !== undefined) releaseCursor(connection, page.cursor);
  }
}

/**
 * Requests the next page. Retries the request only if the node has certainly not received it,
 * because an answered cursor may be gone. Refuses a page of another revision: the pages of two
 * states must never be mixed.
 */
async function nextPage<P extends Page>(
  components: CallComponents,
  call: PagesCall<P>,
  connection: NodeConnection,
  before: P,
): Promise<P> {
  const { page } = await askForPage(components, call, routeTo(connection), before.cursor).catch(
    (error: unknown) => {
      if (isDleError(error, 'DLE_ABORTED', 'DLE_CLOSED')) throw error;
      // A caller that starts again should not get the same node.
      components.pool.avoid(connection);
      if (isDleError(error, 'DLE_CURSOR_LOST')) throw error;
      throw cursorLost(call.name, DleError.from(error).message, error);
    },
  );
  if (page.index !== before.index) {
    throw cursorLost(
      call.name,
      `the node returned revision ${page.index} instead of ${before.index}`,
    );
  }
  return page;
}

function askForPage<P extends Page>(
  components: CallComponents,
  { name, request, parse, timeoutMs, signal }: PagesCall<P>,
  route: Route,
  cursor: string | undefined,
): Promise<{ page: P; connection: NodeConnection }> {
  return traceCall(name, undefined, () =>
    perform(components, {
      name,
      envelope: request(cursor),
      idempotent: cursor === undefined,
      route,
      parse: (reply, connection) => ({ page: parse(reply), connection }),
      late: ({ control }, connection) => {
        if (typeof control.cursor === 'string') releaseCursor(connection, control.cursor);
      },
      timeoutMs,
      signal,
    }),
  );
}

function cursorLost(name: string, why: string, cause?: unknown): DleError {
  const message = `the ${name} was interrupted; start it again: ${why}`;
  return new DleError('DLE_CURSOR_LOST', message, { cause });
}

/** Releases the state that the node holds for `cursor`. Does not wait for the answer. */
export function releaseCursor(connection: NodeConnection, cursor: string): void {
  tell(connection, releaseRequest(cursor));
}

function tell(connection: NodeConnection, { control, raw }: Envelope): void {
  connection.rpc?.request(control, raw, { timeoutMs: TELL_TIMEOUT_MS }).catch(() => {});
}
