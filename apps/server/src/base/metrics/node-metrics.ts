import type { Clock } from '@dle/common';
import type { Admission } from '@dle/net';
import type { NodeStatus, QueueCounts } from '@dle/protocol';
import { JOB_STATES } from '@dle/protocol/internal';
import type { LogStoreStats } from '@dle/storage';
import { Histogram, MetricsText } from './instruments.js';
import { LatencyHistory } from './latency-history.js';
import { RequestMetrics } from './request-metrics.js';
import { writeResources } from './resources.js';

/** Interval at which the delay of timers is measured, in milliseconds. */
const DELAY_EVERY_MS = 100;
/** Maximum number of queues in the metrics. */
const MAX_QUEUES = 1_000;

/** Why a node can be degraded. */
const CAUSES = ['cpu', 'disk', 'network', 'lag'] as const;

/** Values that are read when the metrics are requested. */
export interface MetricsView {
  /** The cause, if the node is degraded. */
  readonly degradedBy?: (typeof CAUSES)[number] | undefined;
  /** When the request for the metrics arrived. */
  readonly startedAt: number;
  readonly status: NodeStatus;
  /** Undefined while the node counts its keys. */
  readonly queues?: readonly QueueCounts[] | undefined;
  /** Undefined while the store is not open. */
  readonly store?: LogStoreStats | undefined;
  readonly voters: number;
  /** Number of voters that can fail without losing the majority. Undefined on followers. */
  readonly spareVoters: number | undefined;
  readonly diskFreeBytes: number | undefined;
  readonly certificateExpiresAt: number | undefined;
}

/** Collects the metrics of a node and writes them in the format of Prometheus. */
export class NodeMetrics {
  readonly requests: RequestMetrics;
  readonly flushes: Histogram = new Histogram();
  authFailures = 0;
  returnedElements = 0;
  /** One counter for each prefix of `--redis-redeliver`. */
  coveredPops: readonly { readonly prefix: string; readonly pops: number }[] = [];
  readonly #clock: Clock;
  readonly #admission: Admission | undefined;
  readonly #commits = new Histogram();
  readonly latency: LatencyHistory;
  readonly #delays = new Histogram();
  readonly #scrapes = new Histogram();
  readonly #peers = new Map<number, { readonly roundTrips: Histogram; offsetMs: number }>();
  #leader = 0;
  #leaderChanges = 0;
  /** Index of the entry whose commit time is being measured; 0 if there is none. */
  #commitIndex = 0;
  #commitBeganAt = 0;
  /** Index of the last entry when the log was last written. */
  #lastIndex = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(components: { readonly clock: Clock; readonly admission?: Admission }) {
    this.#admission = components.admission;
    this.#clock = components.clock;
    this.requests = new RequestMetrics(components);
    this.latency = new LatencyHistory(components, {
      requests: this.requests,
      commits: this.#commits,
      flushes: this.flushes,
    });
  }

  /** Starts to measure the delay of timers. Idempotent. */
  begin(): void {
    this.#cancelTimer?.();
    const beganAt = this.#clock.now();
    this.#cancelTimer = this.#clock.setTimer(() => {
      this.latency.tick();
      this.#delays.observe(Math.max(0, this.#clock.now() - beganAt - DELAY_EVERY_MS));
      this.begin();
    }, DELAY_EVERY_MS);
  }

  close(): void {
    this.#cancelTimer?.();
  }

  /** To be called with the leader that this node knows; 0 if there is none. */
  sawLeader(leader: number): void {
    if (leader !== 0 && leader !== this.#leader) this.#leaderChanges++;
    if (leader !== 0) this.#leader = leader;
  }

  /**
   * To be called when the leader has written to its log, whose last entry is at `index`. It
   * measures the commit time of one entry at a time. It ignores the frames without a new entry that
   * an idle log writes.
   */
  appended(index: number): void {
    const isNew = index !== this.#lastIndex;
    this.#lastIndex = index;
    if (!isNew || this.#commitIndex > 0) return;
    this.#commitIndex = index;
    this.#commitBeganAt = this.#clock.now();
  }

  /** When the commit began that is being measured. Undefined if there is none. */
  get uncommittedAt(): number | undefined {
    return this.#commitIndex > 0 ? this.#commitBeganAt : undefined;
  }

  /** To be called when the entries up to `index` are applied. */
  applied(index: number, isLeader: boolean): void {
    if (this.#commitIndex === 0 || index < this.#commitIndex) return;
    if (isLeader) this.#commits.observe(this.#clock.now() - this.#commitBeganAt);
    this.#commitIndex = 0;
  }

  /** To be called when a member has answered after `ms`. Its clock is `offsetMs` ahead. */
  peerAnswered(peer: number, ms: number, offsetMs: number): void {
    const known = this.#peers.get(peer) ?? { roundTrips: new Histogram(), offsetMs };
    this.#peers.set(peer, known);
    known.roundTrips.observe(ms);
    known.offsetMs = offsetMs;
  }

  write(view: MetricsView): string {
    const text = new MetricsText();
    writeGauges(text, view);
    writeQueues(text, view.queues ?? []);
    const { requests, flushes, authFailures } = this;
    const changes = 'Number of leader changes that this node has seen.';
    text.metric('counter', 'leader_changes_total', changes, this.#leaderChanges);
    const failures = 'Requests refused because of a missing or invalid token, or its role.';
    text.metric('counter', 'auth_failures_total', failures, authFailures);
    const returned = 'Popped elements that this node has put back as leader, for lack of a reply.';
    text.metric('counter', 'redis_returned_elements_total', returned, this.returnedElements);
    const covered = "Pops of this node's clients that a prefix of --redis-redeliver has matched.";
    text.describe('redis_matched_pops_total', 'counter', covered);
    for (const { prefix, pops } of this.coveredPops) {
      text.sample('redis_matched_pops_total', pops, labelOf('prefix', prefix));
    }
    requests.write(text);
    if (this.#admission !== undefined) writeResources(text, this.#admission, view.store);
    const commits = 'Time between appending an entry at the leader and its commit.';
    text.metric('histogram', 'commit_duration_seconds', commits, this.#commits);
    text.metric(
      'histogram',
      'flush_duration_seconds',
      'Duration of a flush (fsync) of the log.',
      flushes,
    );
    const delays = 'Event-loop lag: the delay of timers in the process.';
    text.metric('histogram', 'event_loop_delay_seconds', delays, this.#delays);
    this.#writePeers(text);
    const scrapes = 'Duration of the previous scrapes.';
    text.metric('histogram', 'scrape_duration_seconds', scrapes, this.#scrapes);
    const written = text.toString();
    this.#scrapes.observe(this.#clock.now() - view.startedAt);
    return written;
  }

  #writePeers(text: MetricsText): void {
    text.describe('peer_round_trip_seconds', 'histogram', 'Round-trip time to another member.');
    for (const [peer, { roundTrips }] of this.#peers) {
      roundTrips.write(text, 'peer_round_trip_seconds', `peer="${peer}"`);
    }
    text.describe(
      'clock_offset_seconds',
      'gauge',
      'Clock skew: how far the clock of another member is ahead.',
    );
    for (const [peer, { offsetMs }] of this.#peers) {
      text.sample('clock_offset_seconds', offsetMs / 1_000, `peer="${peer}"`);
    }
  }
}

/** Returns a label whose value a user has chosen. */
function labelOf(name: string, value: string): string {
  return `${name}="${value.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n')}"`;
}

/**
 * Writes the metrics of the queues. Only the largest are reported, because an application may have
 * a queue for each customer.
 */
function writeQueues(text: MetricsText, all: readonly QueueCounts[]): void {
  const size = (queue: QueueCounts) => JOB_STATES.reduce((sum, state) => sum + queue[state], 0);
  const queues = [...all].sort((one, other) => size(other) - size(one)).slice(0, MAX_QUEUES);
  const label = ({ name }: QueueCounts) => labelOf('queue', name);
  text.describe('queue_jobs', 'gauge', 'Number of jobs of a queue in each state.');
  for (const queue of queues) {
    for (const state of JOB_STATES) {
      text.sample('queue_jobs', queue[state], `${label(queue)},state="${state}"`);
    }
  }
  text.describe('queue_workers', 'gauge', 'Number of workers of a queue.');
  for (const queue of queues) text.sample('queue_workers', queue.workers, label(queue));
}

function writeGauges(text: MetricsText, view: MetricsView): void {
  const { status, voters, spareVoters, diskFreeBytes, certificateExpiresAt } = view;
  const { node, members, repair, version, backupVerifiedAt } = status;
  const seconds = (ms: number | undefined) => ms && ms / 1_000;
  const gauges = [
    ['has_leader', 'Whether the node knows a leader.', status.leader !== undefined],
    ['is_leader', 'Whether the node is the leader.', status.role === 'leader'],
    ['term', 'Current Raft term.', status.term],
    ['commit_index', 'Index of the last entry known to be committed.', status.commit],
    ['applied_index', 'Index of the last applied entry.', status.applied],
    ['voters', 'Number of voters.', voters],
    [
      'spare_voters',
      'Voters that can fail without losing the majority; only at the leader.',
      spareVoters,
    ],
    ['disk_free_bytes', 'Free space on the disk of the data directory.', diskFreeBytes],
    ['data_bytes', 'Size of the data on disk.', status.bytes],
    ['keys', 'Number of keys in the store.', status.keys],
    [
      'damaged',
      'Whether the node has damaged data that is not repaired yet.',
      repair.damage !== undefined,
    ],
    [
      'certificate_expiry_timestamp_seconds',
      'When the certificate of the node expires.',
      seconds(certificateExpiresAt),
    ],
    [
      'backup_verified_timestamp_seconds',
      'When a backup was last verified.',
      seconds(backupVerifiedAt),
    ],
  ] as const;
  for (const [name, help, value] of gauges) text.metric('gauge', name, help, value);
  text.describe('degraded', 'gauge', 'Whether the node is much slower than the others, by cause.');
  for (const cause of CAUSES) {
    text.sample('degraded', view.degradedBy === cause, `cause="${cause}"`);
  }
  text.describe('build_info', 'gauge', 'The version of dle.');
  text.sample('build_info', 1, `version="${version}"`);
  const others = members.filter(({ id }) => id !== node);
  text.describe('member_reachable', 'gauge', 'Whether this node is connected to the member.');
  for (const { id, reachable } of others)
    text.sample('member_reachable', reachable, `peer="${id}"`);
  text.describe(
    'member_lag_entries',
    'gauge',
    'Replication lag: entries that the member still needs; only at the leader.',
  );
  for (const { id, lag } of others) text.sample('member_lag_entries', lag, `peer="${id}"`);
}
