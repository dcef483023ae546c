import { type MessagePort, workerData } from 'node:worker_threads';
import { systemClock, systemRandom } from '@dle/common';
import type { BeatSettings } from './beat-thread.js';
import { Beater } from './beater.js';
import { threadPortOf } from './message-port.js';

/* The entry point of the heartbeat thread. To stay small, it loads little of the server. */

const { settings, port } = workerData as { settings: BeatSettings; port: MessagePort };
new Beater({ clock: systemClock, random: systemRandom, port: threadPortOf(port) }, settings);
