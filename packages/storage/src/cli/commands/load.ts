import { type FileRecord, openInput, readRecords, showProgress } from '@dle/cli-kit';
import {
  describeStored,
  failureOf,
  LOAD_FLAGS,
  type LoadFlags,
  readOptionsOf,
} from '@dle/cli-kit/internal';
import { DleError } from '@dle/common';
import type { Argv, CommandModule } from 'yargs';
import type { LogStore } from '../../store/log-store.js';
import { type CommonArguments, type Context, PROGRAM, report } from '../context.js';

interface LoadArguments extends CommonArguments, LoadFlags {}

/** Records and bytes in one batch. */
const BATCH_RECORDS = 1_000;
const BATCH_BYTES = 4_000_000;

export function loadCommand(context: Context): CommandModule<CommonArguments, LoadArguments> {
  const { signal } = context;
  return {
    command: 'load <file>',
    describe: 'Store all records of a file',
    builder: (yargs) => {
      const { file, ...flags } = LOAD_FLAGS;
      return yargs
        .hide('encoding')
        .positional('file', file)
        .options(flags) as unknown as Argv<LoadArguments>;
    },
    async handler(args) {
      const options = readOptionsOf(PROGRAM, args);
      const input = await openInput(args.file, signal);
      const batches = readRecords(input, options);
      const failed = (thrown: unknown, left: string): DleError => {
        const { code, message } = failureOf(signal.aborted ? signal.reason : thrown);
        return new DleError(code, `${args.file}: ${message}; ${left}`, { cause: thrown });
      };
      // A file without records must not create a store.
      const first = await batches.next().catch((thrown: unknown) => {
        throw failed(thrown, describeStored(0, 0, 1));
      });
      await context.making(async (store) => {
        const loader = new Loader(store);
        const snapshot = () => ({
          records: loader.stored,
          bytes: input.doneBytes,
          totalBytes: input.totalBytes,
        });
        const hideProgress = args.quiet || args.json ? () => {} : showProgress(snapshot);
        try {
          await loader.addAll(first.value ?? []);
          for await (const records of batches) await loader.addAll(records);
          await loader.flush();
        } catch (thrown) {
          await loader.flush();
          throw failed(thrown, describeStored(loader.stored, 0, loader.nextLine));
        } finally {
          hideProgress();
        }
        const { stored: records, expiring } = loader;
        if (expiring > 0) options.note(`a store has no expiry: ${expiring} records stay for good`);
        await report(args, { records }, `${records} records stored`);
      });
    },
  };
}

/** Stores records in batches. */
class Loader {
  readonly #store: LogStore;
  #batch: FileRecord[] = [];
  #bytes = 0;
  stored = 0;
  /** The records that had an expiry in the file. */
  expiring = 0;
  /** All records before this line are stored. */
  nextLine = 1;

  constructor(store: LogStore) {
    this.#store = store;
  }

  async addAll(records: Iterable<FileRecord>): Promise<void> {
    for (const record of records) {
      if (record.expiresAt !== undefined) this.expiring++;
      this.#batch.push(record);
      this.#bytes += record.key.length + record.value.length;
      if (this.#batch.length >= BATCH_RECORDS || this.#bytes >= BATCH_BYTES) await this.flush();
    }
  }

  async flush(): Promise<void> {
    const batch = this.#batch;
    if (batch.length === 0) return;
    this.#batch = [];
    this.#bytes = 0;
    await this.#store.batch(batch.map(({ key, value }) => ({ type: 'put', key, value })));
    this.stored += batch.length;
    this.nextLine = batch.at(-1)!.line + 1;
  }
}
