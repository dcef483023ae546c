/** What a subscription or a watched key takes in memory in addition to its name, in bytes. */
export const NAME_OVERHEAD = 384;

/** A set of channels, patterns or keys of a client, as Latin-1 text, that tracks its memory. */
export class Names extends Set<string> {
  /** The length of all names together. */
  length = 0;
  readonly #grown: (names: number, bytes: number) => void;

  /** `grown` is called with each change, so that no command has to visit the set for its size. */
  constructor(grown: (names: number, bytes: number) => void) {
    super();
    this.#grown = grown;
  }

  get bytes(): number {
    return this.length + this.size * NAME_OVERHEAD;
  }

  override add(name: string): this {
    if (!this.has(name)) this.#count(1, name.length);
    return super.add(name);
  }

  override delete(name: string): boolean {
    if (this.has(name)) this.#count(-1, -name.length);
    return super.delete(name);
  }

  override clear(): void {
    if (this.size === 0) return;
    this.#count(-this.size, -this.length);
    super.clear();
  }

  #count(names: number, length: number): void {
    this.length += length;
    this.#grown(names, length + names * NAME_OVERHEAD);
  }
}
