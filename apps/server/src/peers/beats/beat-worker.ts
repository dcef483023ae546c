import { type MessagePort, workerData } from 'node:worker_threads';
import { systemClock, systemRandom } from '@dle/common';
import type { BeatSettings } from './beat-thread.js';
import { Beater } from './beater.js';
import { threadPortOf } from './message-port.js';

/* The entry of the thread. It loads nothing of the server beside this folder, to stay small. */

const { settings, port } = workerData as { settings: BeatSettings; port: MessagePort };
new Beater({ clock: systemClock, random: systemRandom, port: threadPortOf(port) }, settings);
