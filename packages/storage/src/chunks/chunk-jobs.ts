import type { Clock } from '@dle/common';
import type { ViewFiles } from '../scan/view.js';
import type { Vfs } from '../vfs/vfs.js';
import { ChunkExporter } from './chunk-exporter.js';
import { ChunkImporter, type ImportOrder } from './chunk-importer.js';

/** A job that handles one chunk of a snapshot in each call. It takes and returns plain data. */
export interface ChunkJob<Input = unknown, Output = unknown> {
  call(input: Input): Promise<Output>;
  close(): Promise<void>;
}

export type ChunkOrder = { readonly export: ViewFiles } | { readonly import: ImportOrder };

/** Creates a job in this thread. Its calls must not overlap. */
export function createChunkJob(
  components: { readonly vfs: Vfs; readonly clock: Clock },
  order: ChunkOrder,
): ChunkJob {
  return 'export' in order
    ? new ChunkExporter(components, order.export)
    : new ChunkImporter(components, order.import);
}
