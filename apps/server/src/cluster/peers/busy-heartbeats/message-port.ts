import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import type { ThreadPort } from './heartbeat-thread.js';

/** Returns one end of a channel between two real threads. */
export function threadPortOf<In, Out>(port: MessagePort): ThreadPort<In, Out> {
  let take: (message: In) => void = () => {};
  port.on('message', (message: In) => take(message));
  return {
    post: (message) => port.postMessage(message),
    listen: (listener) => {
      take = listener;
    },
    drain: () => {
      for (let next = receiveMessageOnPort(port); next; next = receiveMessageOnPort(port)) {
        take(next.message as In);
      }
    },
  };
}
