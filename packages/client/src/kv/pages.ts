import { DleError, isDleError } from '@dle/common';
import type { Reply } from '@dle/net';
import { type Envelope, releaseRequest } from '@dle/protocol';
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
}

/** Maximum size of the entries in a page, in bytes. */
export const PAGE_BYTES: number = 1024 * 1024;

/** Timeout for releasing a cursor. If this fails, the node releases it after a timeout. */
const RELEASE_TIMEOUT_MS = 1_000;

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
      yield page;
      if (page.cursor === undefined) return;
      page = await nextPage(components, call, connection, page);
    }
  } finally {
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
  const { control, raw } = releaseRequest(cursor);
  connection.rpc?.request(control, raw, { timeoutMs: RELEASE_TIMEOUT_MS }).catch(() => {});
}
