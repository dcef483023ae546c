/** The result of a write. */
export interface Written {
  /** The position of the write in the order of all writes. `ifRevision` takes it. */
  readonly revision: number;
  /** Same as `revision`. */
  readonly index: number;
}

export function written(revision: number): Written {
  return { revision, index: revision };
}

/** Returns a `Written` with the additional fields `more`. */
export function writtenWith<More extends object>(revision: number, more: More): Written & More {
  return Object.assign(written(revision), more);
}
