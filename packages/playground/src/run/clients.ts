import type { CoreEffect } from '@dle/raft';
import type { TestEntry, TestNode } from '@dle/raft/testing';
import type { WriteView } from './view.js';

interface Write extends WriteView {
  readonly node: TestNode | undefined;
  readonly entry: TestEntry | undefined;
  answer: WriteView['answer'];
}

/** The size of a write. The small logs of a story are full after a few of them. */
const WRITE_BYTES = 60;

/** The clients: what they wrote, and what they were told. */
export class Clients {
  readonly #writes: Write[] = [];
  readonly #say: (text: string) => void;

  /** @param say is called with each answer in words. */
  constructor(say: (text: string) => void) {
    this.#say = say;
  }

  get writes(): readonly WriteView[] {
    return this.#writes.map(({ name, answer }) => ({ name, answer }));
  }

  /** A client writes the next value to `node`, which is undefined if no node leads. */
  write(now: number, node: TestNode | undefined): void {
    const name = `a=${this.#writes.length + 1}`;
    const before = node?.log.entries.length ?? 0;
    if (node?.isUp) node.propose(now, [{ value: name, bytes: WRITE_BYTES }]);
    const entry = node?.log.entries[before];
    this.#writes.push({ name, node, entry, answer: entry ? 'waits' : 'refused' });
    if (entry !== undefined) return;
    const reason = node ? `node ${node.id} does not lead` : 'no node leads';
    this.#say(`The client is told that ${name} is refused: ${reason}.`);
  }

  /** A node has completed a step. A leader answers when a write is committed. */
  stepped(node: TestNode, effects: readonly CoreEffect[]): void {
    for (const write of this.#waitingAt(node)) {
      const { index } = write.entry!;
      const isSaved =
        node.log.entries[index - 1] === write.entry &&
        effects.some((effect) => effect.type === 'commit' && effect.index >= index);
      if (isSaved) {
        write.answer = 'saved';
        this.#say(`The client is told that ${write.name} is saved.`);
      } else if (!node.leads) this.#loseTrackOf(write);
    }
  }

  /** A node has stopped. Its clients lose their connection. */
  stopped(node: TestNode): void {
    for (const write of this.#waitingAt(node)) this.#loseTrackOf(write);
  }

  #waitingAt(node: TestNode): readonly Write[] {
    return this.#writes.filter((write) => write.answer === 'waits' && write.node === node);
  }

  #loseTrackOf(write: Write): void {
    write.answer = 'unknown';
    this.#say(`The client is told that the outcome of ${write.name} is unknown.`);
  }
}
