import { DleError, isDleError } from '@dle/common';
import type { Reply } from '@dle/net';
import { type Envelope, releaseRequest } from '@dle/protocol';
import { keepCursorRequest } from '@dle/protocol/internal';
import type { Source } from '../base/one-by-one.js';
import { areCallsTraced, traceCall } from '../base/tracing.js';
import { begin, type Call, type CallComponents, perform } from '../transport/call.js';
import {
  ASK_NODE,
  type DirectReads,
  type FilePages,
  type FileReads,
} from '../transport/direct-reads.js';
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
  /** Set if the files of a directory may be read in place of the node. */
  readonly files?: DirectReads | undefined;
  /** How many keys it may look up one by one. Default 1. */
  readonly lookups?: number | undefined;
}

/** Maximum size of the entries in a page, in bytes. */
export const PAGE_BYTES: number = 1024 * 1024;

/** Timeout for releasing or keeping a cursor. If that fails, the node's own timeout applies. */
const TELL_TIMEOUT_MS = 1_000;

/** A node with too many cursors ends one that has been idle for more than twice this time. */
const KEEP_MS = 2_000;

/** Frees the files of the ranges that the application has dropped without ending them. */
const forgotten = new FinalizationRegistry<FilePages>((pages) => pages.close());

/** A page, and who has the pages after it. */
interface FirstPage<P> {
  readonly page: P;
  readonly from: NodeConnection | FilePages;
}

/**
 * All pages of a range or a dump, read at one revision from one node, or from the files of a
 * directory. Only a node can lose them, with `DLE_CURSOR_LOST`.
 */
export class Pages<P extends Page> implements Source<P> {
  readonly #components: CallComponents;
  readonly #call: PagesCall<P>;
  /** The page that the application has now. */
  #page: P | undefined;
  #from: NodeConnection | FilePages | undefined;
  #cancelKeeping: (() => void) | undefined;

  /** `take` has to follow at once. */
  constructor(components: CallComponents, call: PagesCall<P>) {
    this.#components = components;
    this.#call = call;
  }

  take(): P | undefined | Promise<P> {
    const [page, from] = [this.#page, this.#from];
    this.#stopKeeping();
    if (page === undefined) {
      this.#components.pending.begin();
      const first = this.#traced(() => this.#first());
      return first instanceof Promise
        ? first.then((found) => this.#begin(found))
        : this.#begin(first);
    }
    if (page.cursor === undefined) return undefined;
    const next = this.#traced(() =>
      'next' in from! ? this.#fromFiles(from) : nextPage(this.#components, this.#call, from!, page),
    );
    return Promise.resolve(next).then((found) => (this.#page = found));
  }

  /**
   * To be called for each entry that the application takes. That keeps the cursor at its node, so
   * only an iterator that was forgotten loses it.
   */
  noteEntry(): void {
    const cursor = this.#page!.cursor;
    const from = this.#from!;
    if (cursor === undefined || this.#cancelKeeping !== undefined || 'next' in from) return;
    this.#cancelKeeping = this.#components.clock.setTimer(() => {
      this.#cancelKeeping = undefined;
      tell(from, keepCursorRequest(cursor));
    }, KEEP_MS);
  }

  close(): void {
    this.#stopKeeping();
    this.#components.pending.end();
    if (this.#from === undefined) return;
    forgotten.unregister(this);
    release({ page: this.#page!, from: this.#from });
  }

  #stopKeeping(): void {
    this.#cancelKeeping?.();
    this.#cancelKeeping = undefined;
  }

  #traced<Result>(read: () => Result | Promise<Result>): Result | Promise<Result> {
    return areCallsTraced() ? traceCall(this.#call.name, undefined, async () => read()) : read();
  }

  #begin(first: FirstPage<P>): P {
    this.#page = first.page;
    // A single page needs its files no longer.
    if (first.page.cursor === undefined) release(first);
    else this.#from = first.from;
    if (this.#from !== undefined && 'next' in this.#from)
      forgotten.register(this, this.#from, this);
    return first.page;
  }

  #first(): FirstPage<P> | Promise<FirstPage<P>> {
    const { files, signal, lookups = 1 } = this.#call;
    if (files === undefined) return firstOfNode(this.#components, this.#call, signal);
    return files.read({
      fromFiles: (reads) => this.#firstOfFiles(reads, false),
      fromNode: (own) => this.#firstOfNodeAlone(files, own),
      lookups,
      signal,
      starts: this.#components.readStarts,
    }) as FirstPage<P> | Promise<FirstPage<P>>;
  }

  /** The node's cursor would end with its process. So a longer range begins again in the files. */
  async #firstOfNodeAlone(
    files: DirectReads,
    signal: AbortSignal | undefined,
  ): Promise<FirstPage<P>> {
    const ofNode = await firstOfNode(this.#components, this.#call, signal);
    const { lookups = 1 } = this.#call;
    const reads = ofNode.page.cursor === undefined ? undefined : await files.whenOpen(lookups);
    try {
      const ofFiles = reads === undefined ? ASK_NODE : this.#firstOfFiles(reads, true);
      if (ofFiles === ASK_NODE) return ofNode;
      release(ofNode);
      return ofFiles;
    } catch (thrown) {
      release(ofNode);
      throw thrown;
    }
  }

  #firstOfFiles(
    reads: FileReads,
    isSettled: boolean,
  ): FirstPage<P> | Promise<FirstPage<P>> | typeof ASK_NODE {
    const from = reads.pages(this.#call.request(undefined), isSettled);
    if (from === ASK_NODE) return from;
    const fail = (thrown: unknown): never => {
      from.close();
      throw thrown;
    };
    try {
      const page = this.#fromFiles(from);
      return page instanceof Promise
        ? page.then((read) => ({ page: read, from }), fail)
        : { page, from };
    } catch (thrown) {
      return fail(thrown);
    }
  }

  #fromFiles(from: FilePages): P | Promise<P> {
    const { parse, signal, name } = this.#call;
    if (this.#components.pool.closed) throw new DleError('DLE_CLOSED', 'the client is closed');
    if (signal?.aborted)
      throw new DleError('DLE_ABORTED', `the ${name} was aborted`, { cause: signal.reason });
    const reply = from.next();
    return reply instanceof Promise ? reply.then(parse) : parse(reply);
  }
}

function release({ page, from }: FirstPage<Page>): void {
  if ('next' in from) from.close();
  else if (page.cursor !== undefined) releaseCursor(from, page.cursor);
}

/** A node in this thread may answer at once. */
function firstOfNode<P extends Page>(
  components: CallComponents,
  call: PagesCall<P>,
  signal: AbortSignal | undefined,
): FirstPage<P> | Promise<FirstPage<P>> {
  const { promise, resolve, reject } = Promise.withResolvers<FirstPage<P>>();
  let first: FirstPage<P> | undefined;
  const answered = (found: FirstPage<P>): void => {
    first = found;
    resolve(found);
  };
  begin(components, pageCall(call, call.route, undefined, signal), answered, reject);
  return first ?? promise;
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
  const next = pageCall(call, routeTo(connection), before.cursor, call.signal);
  const { page } = await perform(components, next).catch((error: unknown) => {
    if (isDleError(error, 'DLE_ABORTED', 'DLE_CLOSED')) throw error;
    // A caller that starts again should not get the same node.
    components.pool.avoid(connection);
    if (isDleError(error, 'DLE_CURSOR_LOST')) throw error;
    throw cursorLost(call.name, DleError.from(error).message, error);
  });
  if (page.index !== before.index) {
    throw cursorLost(
      call.name,
      `the node returned revision ${page.index} instead of ${before.index}`,
    );
  }
  return page;
}

function pageCall<P extends Page>(
  { name, request, parse, timeoutMs }: PagesCall<P>,
  route: Route,
  cursor: string | undefined,
  signal: AbortSignal | undefined,
): Call<FirstPage<P>> {
  return {
    name,
    envelope: request(cursor),
    idempotent: cursor === undefined,
    route,
    parse: (reply, from) => ({ page: parse(reply), from }),
    late: releaseLate,
    timeoutMs,
    signal,
  };
}

function releaseLate({ control }: Reply, connection: NodeConnection): void {
  if (typeof control.cursor === 'string') releaseCursor(connection, control.cursor);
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
