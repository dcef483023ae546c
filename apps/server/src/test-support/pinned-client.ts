import { DleError, silentLogger, systemClock, systemRandom, toBytes } from '@dle/common';
import { PROTOCOL_RANGE, type Reply, TcpClient, type TcpClientComponents } from '@dle/net';
import {
  delRequest,
  type Envelope,
  encodeTransactions,
  type FoundEntry,
  getRequest,
  newPut,
  type Operation,
  type OperationResult,
  parseDelResult,
  parseGetResult,
  parsePutResult,
  parseReadResult,
  parseTransactionsResult,
  putRequest,
  type ReadLevel,
  readRequest,
  transactionsRequest,
} from '@dle/protocol';

/**
 * A client that always uses the same node and sends each request once. It finds errors that a
 * client that follows the leader would miss, such as a deposed leader that still answers reads.
 */
export class PinnedClient {
  readonly #client: TcpClient;

  constructor(components: Partial<TcpClientComponents>, address: string) {
    const system = { clock: systemClock, random: systemRandom, logger: silentLogger };
    this.#client = new TcpClient(
      { ...system, ...components },
      {
        addresses: [address],
        hello: () => ({ protocol: PROTOCOL_RANGE, role: 'client', lane: 'client' }),
        backoff: { minMs: 10, maxMs: 100 },
      },
    );
  }

  async put(key: string, value: Uint8Array, timeoutMs: number): Promise<{ index: number }> {
    const request = putRequest([newPut(toBytes(key), value)]);
    const { control, raw } = await this.#ask(request, timeoutMs);
    return parsePutResult(control, raw);
  }

  async del(key: string, timeoutMs: number): Promise<{ index: number; existed: boolean }> {
    const { control } = await this.#ask(delRequest(toBytes(key)), timeoutMs);
    return parseDelResult(control);
  }

  async get(
    key: string,
    timeoutMs: number,
    level: ReadLevel = 'linearizable',
  ): Promise<Uint8Array | undefined> {
    const { control, raw } = await this.#ask(getRequest(toBytes(key), level), timeoutMs);
    return parseGetResult(control, raw).value;
  }

  /** Returns the value with its revision. */
  async entry(
    key: string,
    timeoutMs: number,
    level: ReadLevel = 'linearizable',
  ): Promise<FoundEntry & { asOf: number }> {
    const { control, raw } = await this.#ask(readRequest([toBytes(key)], level), timeoutMs);
    const { index, entries } = parseReadResult(control, raw);
    return { ...entries[0]!, asOf: index };
  }

  /**
   * Changes a key if it has the given revision.
   *
   * @throws DleError `DLE_CONFLICT`
   */
  async change(
    change: Operation & { readonly key: Uint8Array },
    ifRevision: number | undefined,
    timeoutMs: number,
  ): Promise<{ index: number; result: OperationResult }> {
    const { key } = change;
    const conditions =
      ifRevision === undefined ? [] : [{ type: 'revision', key, revision: ifRevision } as const];
    const transaction = { call: undefined, conditions, whenMet: [change], otherwise: [] };
    const request = transactionsRequest(encodeTransactions([transaction]), false);
    const { control, raw } = await this.#ask(request, timeoutMs);
    const { revision, outcome } = parseTransactionsResult(control, raw).outcomes[0]!;
    const { failed, refusal, results } = outcome;
    if (refusal !== undefined) throw refusal;
    if (failed !== undefined) {
      const details = { revision: failed.revision };
      throw new DleError('DLE_CONFLICT', 'the key has another revision', { details });
    }
    return { index: revision, result: results?.[0] };
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  async #ask({ control, raw }: Envelope, timeoutMs: number): Promise<Reply> {
    const rpc = await this.#client.connect({ timeoutMs });
    return rpc.request(control, raw, { timeoutMs });
  }
}
