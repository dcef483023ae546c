let loaded: typeof import('./table-calls.js') | undefined;

/**
 * Loads tables and `transact`, so that other programs start faster. A run on virtual time calls
 * this before it begins, since only the first call waits for the disk.
 */
export async function loadTables(): Promise<typeof import('./table-calls.js')> {
  loaded ??= await import('./table-calls.js');
  return loaded;
}
