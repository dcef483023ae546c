/** What a subscription or a watched key takes in memory in addition to its name, in bytes. */
export const NAME_OVERHEAD = 384;

/** Channels, patterns or keys that a client holds, and their memory. A character is one byte. */
export class Names extends Set<string> {
  /** The length of all names together. */
  length = 0;

  get bytes(): number {
    return this.length + this.size * NAME_OVERHEAD;
  }

  override add(name: string): this {
    if (!this.has(name)) this.length += name.length;
    return super.add(name);
  }

  override delete(name: string): boolean {
    if (this.has(name)) this.length -= name.length;
    return super.delete(name);
  }

  override clear(): void {
    if (this.size === 0) return;
    this.length = 0;
    super.clear();
  }
}
