import type { Clock, Random } from '@dle/common';
import type { Sockets } from '@dle/net';
import { BusyHeartbeatSender } from '../cluster/peers/busy-heartbeats/heartbeat-sender.js';
import type {
  BusyHeartbeatNews,
  BusyHeartbeatOrder,
  StartBeatThread,
  ThreadPort,
} from '../cluster/peers/busy-heartbeats/heartbeat-thread.js';

/** Another thread of a process on virtual time. */
export interface VirtualThread {
  readonly components: {
    readonly clock: Clock;
    readonly random: Random;
    readonly sockets: Sockets;
  };
  end(): void;
}

/** Runs the thread for busy heartbeats on virtual time. `clock` is that of the main thread. */
export function virtualBeatThread(clock: Clock, newThread: () => VirtualThread): StartBeatThread {
  return (settings) => {
    const { components, end } = newThread();
    const orders = new Inbox<BusyHeartbeatOrder>(components.clock);
    const news = new Inbox<BusyHeartbeatNews>(clock);
    new BusyHeartbeatSender({ ...components, port: portOf(orders, news) }, settings);
    return { ...portOf(news, orders), stop: async () => end() };
  };
}

function portOf<In, Out>(own: Inbox<In>, other: Inbox<Out>): ThreadPort<In, Out> {
  return {
    post: (message) => other.add(message),
    listen: (listener) => {
      own.listener = listener;
    },
    drain: () => own.drain(),
  };
}

class Inbox<Message> {
  listener: (message: Message) => void = () => {};
  readonly #clock: Clock;
  readonly #messages: Message[] = [];

  /** `clock` is that of the receiver. */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(message: Message): void {
    // Delivery takes a millisecond, so that a test cannot rely on a thread that is faster than a
    // real one.
    if (this.#messages.push(message) === 1) this.#clock.setTimer(() => this.drain(), 1);
  }

  drain(): void {
    for (const message of this.#messages.splice(0)) this.listener(message);
  }
}
