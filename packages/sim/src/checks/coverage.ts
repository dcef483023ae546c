/** Events that runs should meet. A simulation that never meets one of them does not test it. */
const EVENTS = [
  'fault: longAbsence',
  'fault: changeLeaders',
  'fault: overwriteEntries',
  'fault: deposeLeader',
  'fault: crashAfterRestart',
  'fault: crashAfterFlush',
  'fault: fillReceiverDisk',
  'fault: splitVoters',
  'fault: loseNames',
  'fault: slowDisk',
  'fault: hangDisk',
  'fault: wipe',
  'fault: flipBits',
  'fault: loseFile',
  'fault: loseEnd',
  'end of a log lost',
  'end of a log and its flush mark lost',
  'fault: damagePackets',
  'fault: crash',
  'fault: crashMany',
  'fault: kill',
  'fault: restart',
  'fault: crashInOperation',
  'fault: killInOperation',
  'fault: pause',
  'fault: sleep',
  'fault: longStep',
  'fault: split',
  'fault: isolate',
  'fault: cutOneWay',
  'fault: cutIncoming',
  'fault: heal',
  'fault: slowLinks',
  'fault: break',
  'fault: breakOneSide',
  'fault: fillDisk',
  'fault: failFlush',
  'fault: failWrite',
  'fault: failRead',
  'started in two partitions',
  'clocks with different speeds',
  'message lost',
  'message duplicated',
  'message reordered',
  'crashed in an operation',
  'killed in an operation',
  'process exited after an error',
  'node stopped after an error',
  'process restarted',
  'leadership transferred',
  'member added',
  'member promoted',
  'member removed',
  'member replaced',
  'change or transfer refused',
  'change or transfer not answered',
  'stopped as removed',
  'stopped with an empty disk',
  'damage not repairable',
  'damage found by a read',
  'restarted without its data',
  'replaced by a snapshot',
  'data repaired',
  'snapshot installed',
  'log purged',
  'files compacted',
  'replaced file held',
  'replaced file removed',
  'single fault survived',
  'leader elected',
  'leader replaced',
  'entries applied',
  'states compared',
  'entries replaced',
  'several leaders at once',
  'put acknowledged',
  'put of unknown outcome',
  'put without effect',
  'del acknowledged',
  'del of unknown outcome',
  'del without effect',
  'get answered',
  'get without answer',
  'dump compared',
  'call done',
  'call done, conditions not met',
  'call refused',
  'call of unknown outcome',
  'session opened',
  'session lost',
  'lock granted',
  'watch event',
  'live map read',
  'watch history compacted',
  'client: pause',
  'client: sleep',
  'client: cutOff',
  'client: abandon',
  'redis: command answered',
  'redis: command refused',
  'redis: command refused by a full disk',
  'redis: command of unknown outcome',
  'redis: collection compared',
  'redis: element delivered',
  'redis: element lost with its reply',
  'redis: script run',
  'redis: script on many keys run',
  'redis: step in pieces committed',
  'redis: beat sent',
  'redis: tree of three levels',
  'redis: page with a patch',
  'redis: pages swept',
] as const;

export type SimEvent = (typeof EVENTS)[number];

/** Counts how often runs met each event. */
export class Coverage {
  readonly #counts: Map<SimEvent, number> = new Map(EVENTS.map((event) => [event, 0]));

  get counts(): ReadonlyMap<SimEvent, number> {
    return this.#counts;
  }

  count(event: SimEvent, times: number = 1): void {
    this.#counts.set(event, this.#counts.get(event)! + times);
  }

  add(counts: ReadonlyMap<SimEvent, number>): void {
    for (const [event, times] of counts) this.count(event, times);
  }

  /** Returns a line for each event. */
  describe(): string[] {
    return [...this.#counts].map(([event, times]) => `${String(times).padStart(12)}  ${event}`);
  }
}
