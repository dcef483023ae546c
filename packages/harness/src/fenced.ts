/** A write by the holder of a lock. */
export interface FencedWrite {
  /** Token of the lock. */
  readonly token: number;
  /** Unique for each write. */
  readonly name: string;
  /** Name of the write that this one replaced. Empty if there was none. */
  readonly before: string;
}

/**
 * Checks writes that are guarded by a lock, given all attempted writes, the names of the
 * acknowledged ones, and the name of the final one. Each write names the one that it replaced, so
 * they form a chain. If an acknowledged write is missing in the chain, a holder has overwritten it
 * without reading it. Then two clients held the lock at the same time.
 */
export function fencedProblems(
  tried: readonly FencedWrite[],
  acknowledged: ReadonlySet<string>,
  last: string,
): string[] {
  const byName = new Map(tried.map((write) => [write.name, write]));
  const lost = new Set(acknowledged);
  const problems: string[] = [];
  let after: FencedWrite | undefined;
  for (let name = last; name !== ''; name = after.before) {
    const write = byName.get(name);
    if (write === undefined) return [...problems, `no holder of the lock has written ${name}`];
    if (after !== undefined && write.token > after.token) {
      problems.push(`an earlier holder has replaced a write: ${told(write)} by ${told(after)}`);
    }
    lost.delete(name);
    byName.delete(name);
    after = write;
  }
  for (const name of lost) {
    const write = byName.get(name)!;
    const others = tried.filter(({ before }) => before === write.before);
    problems.push(`a write under a lock is lost: ${others.map(told).join(' and ')}`);
  }
  return problems;
}

function told({ token, name, before }: FencedWrite): string {
  return `${name} (in place of '${before}', token ${token})`;
}

/**
 * A file outside the cluster that is guarded by a lock. It refuses the tokens of earlier holders.
 */
export class FencedFile {
  readonly writes: FencedWrite[] = [];
  #token = 0;

  /** Returns the name of the last write, or undefined if a later holder has used the file. */
  read(token: number): string | undefined {
    if (token < this.#token) return undefined;
    this.#token = token;
    return this.writes.at(-1)?.name ?? '';
  }

  /** Returns whether the write was accepted. */
  write(write: FencedWrite): boolean {
    if (write.token < this.#token) return false;
    this.#token = write.token;
    this.writes.push(write);
    return true;
  }
}
