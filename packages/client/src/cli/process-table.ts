import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
}

export const RUN_VARIABLE = 'DLE_LOCK_RUN';

/** The state of a process that has ended and whose parent has not noticed it yet. */
const ZOMBIE = 'Z';

/**
 * The running processes of a command: its first process, the process group of this process, and all
 * that they have started. On Linux, this includes processes whose parent has ended. Windows lists
 * only the first process, and ends the others with it.
 */
export class CommandProcesses {
  /** The id of the first process, if it is known. */
  first: number | undefined;
  readonly #mark: string;
  /** Whether the system may have given the id of the first process to another one. */
  #isIdFree = false;

  /** `run`: the value of `RUN_VARIABLE` in the environment of this command, and of no other one. */
  constructor(run: string, first?: number) {
    this.#mark = `${RUN_VARIABLE}=${run}`;
    this.first = first;
  }

  list(): number[] {
    return this.#find().map(({ pid }) => pid);
  }

  signalAll(signal: NodeJS.Signals): void {
    const found = this.#find();
    const rest = found.filter(({ group }) => group !== this.first);
    // The system signals a group in one step, so it misses no process that is just starting.
    if (rest.length < found.length) sendSignal(-this.first!, signal);
    for (const { pid } of rest) sendSignal(pid, signal);
  }

  #find(): ProcessEntry[] {
    const others = entries(this.first).filter(({ pid }) => pid !== process.pid);
    const hasId = ({ pid, group }: ProcessEntry) => pid === this.first || group === this.first;
    this.#isIdFree ||= this.first !== undefined && !others.some(hasId);
    const known = others.filter((one) => (!this.#isIdFree && hasId(one)) || this.#hasMark(one));
    const found = new Map(known.map((one) => [one.pid, one]));
    for (let before = -1; before < found.size;) {
      before = found.size;
      for (const one of others) if (found.has(one.parent)) found.set(one.pid, one);
    }
    return [...found.values()];
  }

  #hasMark({ pid }: ProcessEntry): boolean {
    if (process.platform !== 'linux') return false;
    return read(`/proc/${pid}/environ`).split('\0').includes(this.#mark);
  }
}

/** `pid`: a process, or the negative id of a process group. */
function sendSignal(pid: number, signal: NodeJS.Signals): void {
  const isWindows = process.platform === 'win32';
  const first = Math.abs(pid);
  // Windows has neither groups nor signals. `/t` also ends what the process has started.
  if (isWindows) spawnSync('taskkill', ['/f', '/t', '/pid', `${first}`], { windowsHide: true });
  try {
    process.kill(isWindows ? first : pid, signal);
  } catch {
    // It has already ended, or belongs to another user.
  }
}

/**
 * Lists the running processes. On Windows, which has no such list, it only checks the process
 * `first`.
 */
function entries(first: number | undefined): ProcessEntry[] {
  if (process.platform === 'linux') {
    return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? entryOf(name) : []));
  }
  if (process.platform === 'win32') {
    return first !== undefined && isThere(first) ? [{ pid: first, parent: 0, group: first }] : [];
  }
  // Other systems have no `/proc`, and always have `ps`.
  const { stdout } = spawnSync('ps', ['-A', '-o', 'pid=,ppid=,pgid=,stat='], { encoding: 'utf8' });
  return (stdout ?? '').split('\n').flatMap((line) => {
    const [pid, parent, group, state] = line.trim().split(/\s+/);
    if (state === undefined || state.startsWith(ZOMBIE)) return [];
    return [{ pid: Number(pid), parent: Number(parent), group: Number(group) }];
  });
}

function entryOf(pid: string): ProcessEntry[] {
  const text = read(`/proc/${pid}/stat`);
  // The name of the program is in brackets, and may contain spaces and brackets.
  const [state, parent, group] = text.slice(text.lastIndexOf(')') + 2).split(' ');
  if (group === undefined || state === ZOMBIE) return [];
  return [{ pid: Number(pid), parent: Number(parent), group: Number(group) }];
}

function isThere(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Returns nothing if the process has ended, or belongs to another user. */
function read(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}
