import { type MessagePort, workerData } from 'node:worker_threads';
import { systemClock, systemRandom } from '@dle/common';
import { BusyHeartbeatSender } from './heartbeat-sender.js';
import type { BeatSettings } from './heartbeat-thread.js';
import { threadPortOf } from './message-port.js';

/* The entry point of the heartbeat thread. To stay small, it loads little of the server. */

const { settings, port } = workerData as { settings: BeatSettings; port: MessagePort };
new BusyHeartbeatSender(
  { clock: systemClock, random: systemRandom, port: threadPortOf(port) },
  settings,
);
