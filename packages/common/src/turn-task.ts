import { type Clock, systemClock } from './clock.js';

/** The tasks that wait for the end of a turn of one event loop. */
interface Agenda {
  waiting: TurnTask[];
  /** The number of turns that have ended. */
  turns: number;
  readonly clock: Clock;
  readonly end: () => void;
}

const agendas = new WeakMap<Clock, Agenda>();

/**
 * Work that runs at the end of a turn of the event loop, on what that turn has collected.
 *
 * All tasks share one deferred callback, and run in the order in which they were scheduled. A task
 * that is scheduled by another runs in the same callback, so a write is merged, evaluated, sent and
 * written in one turn. No task runs twice in a turn, so sockets and timers are always served.
 */
export class TurnTask {
  /** Its owner clears this if it has done the work early. The task then does not run. */
  isScheduled = false;
  readonly #agenda: Agenda;
  readonly #run: () => void;
  #lastTurn = -1;

  constructor(clock: Clock, run: () => void) {
    // All variants of the real clock belong to the same event loop.
    this.#agenda = TurnTask.#agendaOf(clock.defer === systemClock.defer ? systemClock : clock);
    this.#run = run;
  }

  /** Lets the task run at the end of this turn, or of the next one if it has run in this one. */
  schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    const { waiting, clock, end } = this.#agenda;
    if (waiting.push(this) === 1) clock.defer(end);
  }

  static #agendaOf(clock: Clock): Agenda {
    if (!agendas.has(clock)) {
      const end = (): void => TurnTask.#endTurn(agenda);
      const agenda: Agenda = { waiting: [], turns: 0, clock, end };
      agendas.set(clock, agenda);
    }
    return agendas.get(clock)!;
  }

  static #endTurn(agenda: Agenda): void {
    const { waiting, turns } = agenda;
    const later: TurnTask[] = [];
    let at = 0;
    try {
      while (at < waiting.length) {
        const task = waiting[at++]!;
        if (!task.isScheduled) continue;
        if (task.#lastTurn === turns) later.push(task);
        else {
          task.#lastTurn = turns;
          task.isScheduled = false;
          task.#run();
        }
      }
    } finally {
      // If a task has thrown and the process goes on, the other tasks must not be lost.
      while (at < waiting.length) later.push(waiting[at++]!);
      agenda.waiting = later;
      agenda.turns++;
      if (later.length > 0) agenda.clock.defer(agenda.end);
    }
  }
}
