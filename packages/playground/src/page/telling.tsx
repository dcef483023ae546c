import type { JSX } from 'preact';
import type { Player } from '../player.js';
import { STORIES } from '../stories/stories.js';
import type { Act } from './story-list.js';

interface TellingProps {
  readonly player: Player;
  readonly act: Act;
}

const CHANGED = 'You have changed what happens, so the captions of the story no longer fit.';
const NO_STORY = 'Stop nodes, cut links, slow disks, and write: the Raft core of dle answers.';

/** The caption of the story, and what the reader can answer. */
export function Telling({ player, act }: TellingProps): JSX.Element {
  const { beat, guess, canReturn, isOver, broken } = player;
  const next = isOver ? STORIES[STORIES.indexOf(player.show.story!) + 1] : undefined;
  const answer = (choice: string | undefined) =>
    act(() => {
      player.answer(choice);
      player.play();
    });
  if (broken !== undefined) {
    return (
      <div class="telling" role="alert">
        <p>
          <b>A rule of Raft is broken: {broken}.</b> This is a fault in dle, and the run has stopped
          here. Copy the link, and report it.
        </p>
      </div>
    );
  }
  return (
    <div class="telling">
      <p aria-live="polite">
        {beat?.isAnswer && guess !== undefined && <b>{guess} </b>}
        {beat?.say ?? (player.show.story ? CHANGED : NO_STORY)}
      </p>
      <div class="buttons">
        {beat?.press && (
          <button type="button" class="main" onClick={() => act(() => player.skip())}>
            {beat.press}
          </button>
        )}
        {beat?.ask && <b class="question">{beat.ask.text}</b>}
        {beat?.ask?.choices.map((choice) => (
          <button type="button" key={choice} onClick={() => answer(choice)}>
            {choice}
          </button>
        ))}
        {beat?.ask && (
          <button type="button" onClick={() => answer(undefined)}>
            Show me
          </button>
        )}
        {next && (
          <button
            type="button"
            class="main"
            onClick={() => act(() => player.open({ story: next, plan: next.plan }))}
          >
            Next story: {next.title}
          </button>
        )}
        {canReturn && (
          <button type="button" onClick={() => act(() => player.return())}>
            Return to the run before
          </button>
        )}
      </div>
    </div>
  );
}
