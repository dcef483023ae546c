import { type Codec, checkOptions, isDleError, type OptionNames } from '@dle/common';
import { TypedRecords, untilAborted } from '@dle/common/internal';
import { checkSignal } from '../base/client-options.js';
import { endedByApplication, quietly } from '../base/quiet-end.js';
import { closedError } from '../sessions/shared-session.js';
import { checkListener, Live, type LiveOptions } from './live.js';
import { type LiveComponents, LiveSource } from './live-source.js';

const OPTIONS: OptionNames<LiveOptions> = { signal: true, onError: true };

/** The live maps of a client. Those with the same prefix and codec share one watch and one state. */
export class LiveMaps {
  readonly #components: LiveComponents;
  readonly #sources = new Set<LiveSource<unknown>>();

  constructor(components: LiveComponents) {
    this.#components = components;
  }

  /** Resolves when the map is complete. */
  open<Value>(
    prefix: string,
    codec: Codec<Value>,
    options: LiveOptions | undefined,
  ): Promise<Live<Value>> {
    return quietly(async () => {
      checkOptions(options, OPTIONS, 'live');
      checkListener(options?.onError ?? (() => {}), 'live: onError');
      const signal = checkSignal(options?.signal);
      const { calls, keepAlive } = this.#components;
      if (calls.components.pool.closed) throw closedError(true, signal);
      const source = this.#sourceOf(prefix, codec);
      const live = new Live(source, keepAlive, calls.components.warn, options ?? {});
      try {
        await calls.run('live', prefix, () => keepAlive.hold(untilAborted(signal, source.ready)));
        return live;
      } catch (thrown) {
        await live.close();
        if (signal?.aborted === true) throw closedError(false, signal);
        throw isDleError(thrown, 'DLE_CLOSED') ? endedByApplication(thrown) : thrown;
      }
    });
  }

  #sourceOf<Value>(prefix: string, codec: Codec<Value>): LiveSource<Value> {
    for (const source of this.#sources) {
      if (source.hasEnded) this.#sources.delete(source);
      else if (source.records.prefix === prefix && source.records.codec === codec) {
        return source as LiveSource<Value>;
      }
    }
    const source = new LiveSource(this.#components, new TypedRecords(prefix, codec));
    this.#sources.add(source as LiveSource<unknown>);
    return source;
  }
}
