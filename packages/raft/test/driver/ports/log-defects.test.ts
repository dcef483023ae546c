import { describe } from 'vitest';
import type { EntryBatch, LogPort, LogProposal } from '../../../src/index.js';
import {
  type FaultyLogUnderTest,
  logComplianceSuite,
  logFaultsComplianceSuite,
} from '../../../src/testing/index.js';
import { catchesDefects, type Defect } from './defects.js';
import { memoryLog } from './raft-log-under-test.js';

type Port = LogPort<LogProposal>;
type Subject = Promise<FaultyLogUnderTest<LogProposal>>;

/** Returns a log with a defect. `change` replaces methods, and gets the number of the start. */
function broken(caughtBy: string, change: (log: Port, start: number) => Partial<Port>) {
  const create = async (): Subject => {
    const subject = memoryLog();
    let start = 0;
    const open = async (): Promise<Port> => {
      const log = await subject.open();
      start++;
      return { ...delegate(log), ...change(log, start) };
    };
    return { ...subject, timeoutMs: 1_000, open };
  };
  return { caughtBy, create } satisfies Defect<Subject>;
}

function delegate(log: Port): Port {
  return {
    recover: () => log.recover(),
    decode: (bytes) => log.decode(bytes),
    reserve: (bytes) => log.reserve(bytes),
    saveVote: (term, vote, lostData) => log.saveVote(term, vote, lostData),
    appendProposed: (proposals, first, term) => log.appendProposed(proposals, first, term),
    appendNoop: (index, term) => log.appendNoop(index, term),
    appendConfiguration: (value, index, term) => log.appendConfiguration(value, index, term),
    appendReceived: (entries, from, replaces) => log.appendReceived(entries, from, replaces),
    setCommit: (index) => log.setCommit(index),
    purge: (base) => log.purge(base),
    read: (from, to) => log.read(from, to),
    listen: (flushed, failed) => log.listen(flushed, failed),
  };
}

function withoutConfigurations(batch: EntryBatch): EntryBatch {
  const { firstIndex, count } = batch;
  return {
    firstIndex,
    count,
    configurations: [],
    termAt: (index) => batch.termAt(index),
    bytesAt: (index) => batch.bytesAt(index),
  };
}

describe('logs', () => {
  catchesDefects(logComplianceSuite, {
    'reports a new log as used': broken('recovers an empty state from a new log', (log) => ({
      recover: async () => ({ ...(await log.recover()), restarted: true }),
    })),
    'reports a used log as new': broken(
      'recovers term, vote, entries and configurations',
      (log) => ({ recover: async () => ({ ...(await log.recover()), restarted: false }) }),
    ),
    'keeps the vote of the previous term': broken('recovers the last of several votes', (log) => {
      let last = 0;
      return {
        saveVote: (term, vote, lostData) => {
          last = vote || last;
          return log.saveVote(term, last, lostData);
        },
      };
    }),
    'reports all entries as committed': broken(
      'recovers no commit index above the stored one',
      (log) => ({
        recover: async () => {
          const recovered = await log.recover();
          const commit = [...recovered.batches].reduce((sum, { count }) => sum + count, 0);
          return { ...recovered, commit };
        },
      }),
    ),
    'stores no vote after a restart': broken('continues after a restart', (log, start) => ({
      saveVote: (term, vote, lostData) => log.saveVote(term, start === 1 ? vote : 0, lostData),
    })),
    'does not store the mark of lost data': broken(
      'recovers the mark of lost data until it is cleared',
      (log) => ({ saveVote: (term, vote) => log.saveVote(term, vote, false) }),
    ),
    'never clears the mark of lost data': broken(
      'recovers the mark of lost data until it is cleared',
      (log, start) => ({
        saveVote: (term, vote, mark) => log.saveVote(term, vote, mark || start > 1),
      }),
    ),
    'purges one entry too many': broken('keeps all entries that are not purged', (log) => ({
      purge: (base) => log.purge({ ...base, index: base.index + 1, term: 3 }),
    })),
    'loses a purged configuration': broken('keeps all entries that are not purged', (log) => ({
      purge: (base) => log.purge({ ...base, configuration: undefined }),
    })),
    'uses other tickets for configurations': broken('returns tickets that never fall', (log) => ({
      appendConfiguration: (configuration, index, term) =>
        log.appendConfiguration(configuration, index, term) - 1_000,
    })),
    'reports unknown tickets': broken(
      'reports rising tickets, and only those that it has returned',
      (log) => ({
        listen: (flushed, failed) => log.listen((ticket) => flushed(ticket + 1_000), failed),
      }),
    ),
    'reports a flush from within a write': broken(
      'does not report a flush from within a write',
      (log) => {
        let report = (_: number): void => {};
        return {
          listen: (flushed, failed) => {
            report = flushed;
            log.listen(flushed, failed);
          },
          appendNoop: (index, term) => {
            const ticket = log.appendNoop(index, term);
            report(ticket);
            return ticket;
          },
        };
      },
    ),
    'reads asynchronously only': broken('returns unflushed entries at once', (log) => ({
      read: async (from, to) => log.read(from, to),
    })),
    'reads only one entry': broken(
      'reads any range of entries, with the announced sizes',
      (log) => ({ read: (from) => log.read(from, from) }),
    ),
    'reads other entries after a restart': broken(
      'reads the same bytes after a restart',
      (log, start) => ({
        read: (from, to) => log.read(start === 1 ? from : from + 1, to),
      }),
    ),
    'reuses the memory of returned bytes': broken(
      'does not change bytes that it has returned',
      (log) => {
        const memory = new Uint8Array(64 * 1024);
        return {
          read: (from, to) => {
            const bytes = log.read(from, to) as Uint8Array;
            memory.set(bytes);
            return memory.subarray(0, bytes.length);
          },
          appendProposed: (proposals, first, term) => {
            memory.fill(0);
            return log.appendProposed(proposals, first, term);
          },
        };
      },
    ),
    'replaces received entries by its own': broken(
      'stores entries of another log unchanged',
      (log) => ({
        appendReceived: (entries, from) => {
          let ticket = 0;
          for (let index = from; index < entries.firstIndex + entries.count; index++) {
            ticket = log.appendNoop(index, entries.termAt(index));
          }
          return ticket;
        },
      }),
    ),
    'accepts only batches that start at its end': broken(
      'appends the rest of a batch that it has in part',
      (log) => ({
        appendReceived: (entries, from, replaces) => {
          if (entries.firstIndex !== from) throw new Error('not the next entry');
          return log.appendReceived(entries, from, replaces);
        },
      }),
    ),
    'replaces only one entry of a batch': broken(
      'replaces entries and removes all later ones',
      (log) => {
        let bytes = new Uint8Array(0);
        return {
          decode: (given) => {
            bytes = given.slice();
            return log.decode(given);
          },
          appendReceived: (entries, from, replaces) => {
            const first = bytes.slice(0, entries.bytesAt(entries.firstIndex));
            return log.appendReceived(replaces ? log.decode(first) : entries, from, replaces);
          },
        };
      },
    ),
    'finds no configurations': broken('finds the configurations in decoded entries', (log) => ({
      decode: (bytes) => withoutConfigurations(log.decode(bytes)),
    })),
    'loses configurations after several restarts': broken(
      'behaves like a simple list for random steps',
      (log, start) => ({
        recover: async () => {
          const recovered = await log.recover();
          const batches = [...recovered.batches];
          if (start < 4) return { ...recovered, batches };
          return { ...recovered, batches: batches.map(withoutConfigurations) };
        },
      }),
    ),
    'accepts damaged entries': broken('refuses entries with a wrong or missing byte', (log) => ({
      decode: (bytes) => {
        try {
          return log.decode(bytes);
        } catch {
          const count = Math.ceil(bytes.length / 64);
          return { firstIndex: 1, count, termAt: () => 1, bytesAt: () => 64, configurations: [] };
        }
      },
    })),
  });

  catchesDefects(logFaultsComplianceSuite, {
    'reports writes as flushed before their flush': broken(
      'keeps flushed writes after crashes',
      (log) => {
        let report = (_: number): void => {};
        return {
          listen: (flushed, failed) => {
            report = flushed;
            log.listen(() => {}, failed);
          },
          saveVote: (term, vote, lostData) => {
            const ticket = log.saveVote(term, vote, lostData);
            queueMicrotask(() => report(ticket));
            return ticket;
          },
          appendProposed: (proposals, first, term) => {
            const ticket = log.appendProposed(proposals, first, term);
            queueMicrotask(() => report(ticket));
            return ticket;
          },
          appendNoop: (index, term) => {
            const ticket = log.appendNoop(index, term);
            queueMicrotask(() => report(ticket));
            return ticket;
          },
        };
      },
    ),
    'never flushes its votes': broken(
      'never loses a write in a crash and keeps a later one',
      (log) => ({ recover: async () => ({ ...(await log.recover()), vote: 0 }) }),
    ),
    'does not report a full disk': broken('reports a full disk before the write', () => ({
      reserve: () => {},
    })),
    'takes no space for what is coming': broken(
      'can write what was reserved, a vote and an empty entry on a full disk',
      () => ({ reserve: () => {} }),
    ),
    'accepts reservations after a failure': broken(
      'reports a failed flush once, and accepts no more writes',
      () => ({ reserve: () => {} }),
    ),
    'reports a failed flush as successful': broken(
      'never reports the writes of a failed flush as flushed',
      (log) => {
        let last = 0;
        return {
          appendProposed: (proposals, first, term) => {
            last = log.appendProposed(proposals, first, term);
            return last;
          },
          listen: (flushed, failed) =>
            log.listen(flushed, (error) => {
              failed(error);
              flushed(last);
            }),
        };
      },
    ),
    'cannot be read after a failure': broken('can be read after a failure', (log) => ({
      read: (from, to) => {
        log.reserve(0);
        return log.read(from, to);
      },
    })),
  });
});
