import type { Client, Codec, Live } from '@dle/client';
import { DleError, isDleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { SimCluster } from '../cluster/sim-cluster.js';
import type { CallLog } from './call-log.js';

/** What a reader of a live map has seen. */
export interface MapRecord {
  readonly client: string;
  readonly prefix: string;
  /** The content after each change, by revision. */
  readonly contents: Map<number, ReadonlyMap<string, string>>;
}

export interface MapReaderComponents {
  readonly cluster: SimCluster;
  readonly calls: CallLog;
  readonly client: Client;
  readonly name: string;
  readonly maps: MapRecord[];
}

const CODEC: Codec<string> = { encode: (value) => value, decode: latin1 };

/** Reads a live map after each change. */
export class MapReader {
  readonly #components: MapReaderComponents;
  readonly #record: MapRecord;
  readonly #map: Promise<Live<string> | undefined>;

  constructor(components: MapReaderComponents, prefix: string) {
    const { name: client, maps } = components;
    this.#components = components;
    this.#record = { client, prefix, contents: new Map() };
    maps.push(this.#record);
    this.#map = this.#persist(async () => {
      const map = await components.client.live(prefix, CODEC);
      this.#look(map);
      map.onChange(() => this.#look(map));
      return map;
    });
  }

  /** Resolves when the map has the last write of the clients. */
  async finish(): Promise<void> {
    const map = await this.#map;
    await this.#persist(async () => {
      await map?.seen();
      if (map !== undefined) this.#look(map);
    });
  }

  #look(map: Live<string>): void {
    this.#record.contents.set(map.revision, new Map(map));
    this.#components.cluster.coverage.count('live map read');
  }

  /** Repeats `work` until it succeeds or the client is closed. */
  async #persist<Result>(work: () => Promise<Result>): Promise<Result | undefined> {
    const { calls, name } = this.#components;
    for (;;) {
      try {
        return await work();
      } catch (thrown) {
        const error = DleError.from(thrown);
        calls.check(name, error);
        if (isDleError(error, 'DLE_CLOSED')) return undefined;
      }
    }
  }
}
