import { DleError } from '@dle/common';
import { keyOf } from '../base/bytes.js';
import type { CallOptions } from '../base/client-options.js';
import { readEntry } from '../kv/reads.js';
import type { Transactor } from '../kv/transactor.js';
import type { Fact, Workspace } from '../kv/workspace.js';
import type { KvCalls } from '../kv-calls.js';
import type { Calls } from '../transport/calls.js';
import {
  type Definition,
  decodeDefinition,
  type IndexDefinition,
  isSameIndex,
  isSameList,
  type TableKeys,
} from './definition.js';
import type { RecordOrder } from './record-order.js';
import type { Records } from './records.js';
import { encodeTuple } from './tuples.js';

export interface TableComponents {
  readonly client: KvCalls;
  readonly calls: Calls;
  readonly transactor: Transactor;
  /** By the name of the table. */
  readonly orders: Map<string, RecordOrder>;
}

/**
 * A table as one program knows it: the definition that the program has given, and the newest stored
 * one that it has seen. Each write and each read of an index tests the revision of the stored one.
 */
export class StoredTable {
  readonly components: TableComponents;
  readonly keys: TableKeys;
  readonly records: Records;
  readonly given: Definition;
  readonly definitionKey: Uint8Array;
  #fact: Fact;
  #definition: Definition;

  constructor(
    components: TableComponents,
    keys: TableKeys,
    records: Records,
    given: Definition,
    stored: Fact,
  ) {
    this.components = components;
    this.keys = keys;
    this.records = records;
    this.given = given;
    this.definitionKey = keyOf(keys.definition);
    this.#fact = stored;
    this.#definition = decodeDefinition(keys, stored.value!);
  }

  get definition(): Definition {
    return this.#definition;
  }

  /** The revision of `definition`. */
  get revision(): number {
    return this.#fact.revision;
  }

  /** Returns the index if it is whole in the newest known definition. */
  readyIndex(name: string): IndexDefinition | undefined {
    const index = this.#definition.indexes.find((one) => one.name === name);
    return index?.state === 'ready' ? this.indexIn(this.#definition, name) : undefined;
  }

  async reload(options: CallOptions | undefined): Promise<Definition> {
    const { calls } = this.components;
    return this.#adopt(await readEntry(calls, this.definitionKey, calls.limits(options)));
  }

  /** Returns the definition that the commit of `workspace` tests. */
  definitionIn(workspace: Workspace): Definition {
    const cell = workspace.assume(workspace.cell(this.definitionKey), this.#fact);
    cell.read();
    return this.#adopt(cell.fact!);
  }

  /**
   * Returns the index `name` as `definition` has it.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`: it is gone, or no longer the one that was given
   */
  indexIn({ indexes }: Definition, name: string): IndexDefinition {
    const index = indexes.find((one) => one.name === name && one.state !== 'dropping');
    const given = this.given.indexes.find((one) => one.name === name);
    if (index !== undefined && (given === undefined || isSameIndex(index, given))) return index;
    const what =
      given === undefined
        ? `there is no index "${name}"`
        : `the index "${name}" has been dropped: remove it from the definition, or open the table again to build it`;
    throw new DleError('DLE_INVALID_ARGUMENT', `table "${this.keys.name}": ${what}`);
  }

  /** Encodes the values that a caller gives for all of `fields`. @throws DleError `DLE_INVALID_ARGUMENT` */
  encodeWhole(given: unknown, fields: readonly string[]): string {
    const values = Array.isArray(given) ? given : [given];
    if (values.length === fields.length) return this.encodePrefix(values, fields);
    const message = `table "${this.keys.name}": give a value for each of [${fields.join(', ')}]`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }

  /** Encodes values for the first of `fields`. @throws DleError `DLE_INVALID_ARGUMENT` */
  encodePrefix(values: unknown, fields: readonly string[]): string {
    if (Array.isArray(values) && values.length <= fields.length) {
      return encodeTuple(values, 'each value of a key');
    }
    const message = `table "${this.keys.name}": a prefix is an array with values for the first of [${fields.join(', ')}]`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT`: the table has been dropped; `DLE_FORMAT` */
  #adopt(fact: Fact): Definition {
    if (fact.revision === this.#fact.revision) return this.#definition;
    const definition = fact.value && decodeDefinition(this.keys, fact.value);
    if (definition === undefined || !isSameList(definition.key, this.given.key)) {
      const message = `table "${this.keys.name}" has been dropped: open it again`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    this.#fact = fact;
    this.#definition = definition;
    return definition;
  }
}
