/** The result of a write: its position in the order of all writes. */
export class Written {
  readonly index: number;

  constructor(index: number) {
    this.index = index;
  }

  /** Same as `index`. `put` and `del` take it as `ifRevision`. */
  get revision(): number {
    return this.index;
  }
}

/** Returns a `Written` with the additional fields `more`. */
export function writtenWith<More extends object>(index: number, more: More): Written & More {
  return Object.assign(new Written(index), more);
}
