/** The entry to tables and `transact`. A client loads it at their first use. */
import type { CallOptions } from './base/client-options.js';
import { type Requirement, Transactor, type TransactorComponents } from './kv/transactor.js';
import type { KvCalls } from './kv-calls.js';
import type { GivenDefinition } from './table/definition.js';
import type { TableComponents } from './table/stored-table.js';
import { type AnyTable, findTable, openTable, tableNames } from './table/tables.js';
import { type TransactionWork, type TransactOptions, transact } from './transact/transaction.js';

export interface TableCallsComponents extends TransactorComponents {
  readonly client: KvCalls;
}

export class TableCalls {
  readonly #components: TableComponents;

  constructor(components: TableCallsComponents) {
    const { client, calls } = components;
    this.#components = { client, calls, transactor: new Transactor(components), orders: new Map() };
  }

  transact<Result>(
    work: TransactionWork<Result>,
    options: TransactOptions | undefined,
    required: Requirement | undefined,
  ): Promise<Result> {
    return transact(this.#components, work, options, required && [required]);
  }

  open(name: string, given: GivenDefinition, options: CallOptions | undefined): Promise<AnyTable> {
    return openTable(this.#components, name, given, options);
  }

  find(name: string): Promise<AnyTable | undefined> {
    return findTable(this.#components, name);
  }

  names(): AsyncGenerator<string, void, undefined> {
    return tableNames(this.#components);
  }
}
