/**
 * The process of one subject, forked with the arguments `NAME DIRECTORY KEYS`. It runs the
 * requested actions one after the other, and ends with its parent.
 */
import type { Answer, Ask, Subject, SubjectOptions } from './subject.js';
import type { SubjectKind } from './subject-names.js';

/** Loads only the module of this subject. */
async function load(kind: SubjectKind, options: SubjectOptions): Promise<Subject> {
  switch (kind) {
    case 'compared-cluster':
      return (await import('../compare/subjects.js')).clientSubject();
    case 'compared-redis':
      return (await import('../compare/subjects.js')).redisSubject();
    case 'compared-store':
      return (await import('../compare/subjects.js')).storeSubject(options);
    case 'dle-application':
    case 'lmdb-application':
    case 'level-application':
    case 'sqlite-application':
      return (await import('./application-subject.js')).applicationSubject(options, kind);
    case 'dle-backend':
    case 'deno-backend':
    case 'sqlite-backend':
      return (await import('./backend-subject.js')).backendSubject(options, kind);
    case 'dle-tables':
    case 'sqlite-tables':
      return (await import('./tables-subject.js')).tablesSubject(options, kind);
    case 'DleLevel':
    case 'ClassicLevel':
      return (await import('./level-calls-subject.js')).levelCallsSubject(options, kind);
    case 'dle':
      return (await import('./dle-subject.js')).dleSubject(options, 'bytes');
    case 'dle-ordered':
      return (await import('./ordered-dle-subject.js')).orderedDleSubject(options);
    case 'dle-queues':
      return (await import('./queues-subject.js')).queuesSubject(options, 'dle');
    case 'dle-text':
      return (await import('./dle-subject.js')).dleSubject(options, 'text');
    case 'growth':
      return (await import('./growth-subject.js')).growthSubject(options);
    case 'large':
      return (await import('../growth/large-subject.js')).largeSubject(options);
    case 'level':
      return (await import('./level-subject.js')).levelSubject(options);
    case 'level-ordered':
      return (await import('./ordered-level-subject.js')).orderedLevelSubject(options);
    case 'lmdb':
      return (await import('./lmdb-subject.js')).lmdbSubject(options);
    case 'lmdb-ordered':
      return (await import('./ordered-lmdb-subject.js')).orderedLmdbSubject(options);
    case 'lmdb-queues':
      return (await import('./queues-subject.js')).queuesSubject(options, 'lmdb');
    case 'map':
      return (await import('./map-subject.js')).mapSubject(options);
    case 'raw':
      return (await import('./raw-subject.js')).rawSubject(options);
    case 'upkeep':
      return (await import('./upkeep-subject.js')).upkeepSubject(options);
  }
}

const [kind, directory, keys] = process.argv.slice(2);
const options = { directory: directory!, keys: Number(keys) };
const subject = load(kind as SubjectKind, options);
// The rejection is handled later: it becomes the answer to the first action.
subject.catch(() => {});

async function answer({ id, action, amount }: Ask): Promise<Answer> {
  try {
    return { id, result: await (await subject)[action]!(amount) };
  } catch (thrown) {
    return { id, error: Error.isError(thrown) ? (thrown.stack ?? thrown.message) : `${thrown}` };
  }
}

// Ctrl-C sends a signal to all processes of a terminal. The parent ends this one.
process.on('SIGINT', () => {});
process.on('disconnect', () => process.exit(0));
process.on('message', async (ask: Ask) => {
  process.send!(await answer(ask));
});
