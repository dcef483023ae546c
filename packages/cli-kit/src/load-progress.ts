/** The progress of a load. */
interface Snapshot {
  readonly records: number;
  readonly bytes: number;
  /** Undefined if the size is unknown, for example of a pipe. */
  readonly totalBytes: number | undefined;
  /** For a source that knows the number of its records, and not their size. */
  readonly totalRecords?: number;
  /** A text that is shown instead of the figures. */
  readonly text?: string | undefined;
}

/** On a terminal, one line is rewritten at this interval, in milliseconds. */
const REWRITE_MS = 200;

/** Otherwise, a line is added at this interval, in milliseconds. */
const LINE_MS = 5_000;

/** Clears the current line of the terminal. */
const START_OF_LINE = '\r\u001b[K';

/** Shows the progress on standard error. Returns a function that stops it. */
export function showProgress(snapshot: () => Snapshot): () => void {
  const { stderr } = process;
  const startedAt = performance.now();
  const rewrite = stderr.isTTY === true;
  const show = () => {
    const [now, elapsedMs] = [snapshot(), performance.now() - startedAt];
    const line = now.text ?? describeProgress(now, elapsedMs) + describeTimeLeft(now, elapsedMs);
    stderr.write(rewrite ? `${START_OF_LINE}${line}` : `${line}\n`);
  };
  const timer = setInterval(show, rewrite ? REWRITE_MS : LINE_MS);
  return () => {
    clearInterval(timer);
    if (rewrite) stderr.write(START_OF_LINE);
  };
}

/** Returns a text such as `12000 records, 1.5 MB, 41 %, 9800 records/s`. */
export function describeProgress(
  { records, bytes, totalBytes, totalRecords }: Snapshot,
  elapsedMs: number,
): string {
  const parts = [`${records} records`, describeBytes(bytes)];
  // An empty file has no percentage.
  const [done, total] = totalRecords === undefined ? [bytes, totalBytes] : [records, totalRecords];
  if (total) parts.push(`${Math.min(100, Math.floor((done / total) * 100))} %`);
  parts.push(`${Math.round(records / Math.max(elapsedMs / 1_000, 0.001))} records/s`);
  return parts.join(', ');
}

function describeTimeLeft(now: Snapshot, elapsedMs: number): string {
  const share = now.totalRecords
    ? now.records / now.totalRecords
    : now.bytes / (now.totalBytes ?? 0);
  if (!(share > 0 && share < 1)) return '';
  const seconds = Math.ceil((elapsedMs / share - elapsedMs) / 1_000);
  return seconds < 120 ? `, ${seconds} s left` : `, ${Math.round(seconds / 60)} min left`;
}

function describeBytes(bytes: number): string {
  if (bytes < 1_000) return `${bytes} bytes`;
  if (bytes < 1_000_000) return `${(bytes / 1_000).toFixed(1)} kB`;
  return `${(bytes / 1_000_000).toFixed(1)} MB`;
}
