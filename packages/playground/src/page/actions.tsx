import type { NodeId } from '@dle/raft';
import type { JSX } from 'preact';
import type { Action } from '../run/plan.js';
import type { View } from '../run/view.js';
import type { Act } from './story-list.js';

interface ActionsProps {
  readonly view: View;
  readonly canAct: boolean;
  readonly selected: NodeId | undefined;
  readonly act: Act;
}

/** What one can do to the selected node. */
export function Actions({ view, canAct, selected, act }: ActionsProps): JSX.Element {
  const node = view.nodes.find(({ id }) => id === selected);
  if (!canAct) return <p class="hint">This run is at its end. Go back, or open another story.</p>;
  if (node === undefined) return <p class="hint">Select a node to change something.</p>;
  const { id, isUp, hasSlowDisk } = node;
  const isCut = view.cuts.some((pair) => pair.includes(id));
  const change = (verb: Action['verb'], ...nodes: readonly NodeId[]) =>
    act((player) => {
      player.act(verb, id, ...nodes);
      player.play();
    });
  const button = (label: string, verb: Action['verb'], isOff = false) => (
    <button type="button" disabled={isOff} onClick={() => change(verb)}>
      {label}
    </button>
  );
  return (
    <fieldset class="buttons">
      <legend>Node {id}</legend>
      {isUp ? button('Stop', 'stop') : button('Start', 'start')}
      {isCut ? button('Reconnect', 'heal') : button('Cut off', 'cut', !isUp)}
      {button('Write', 'write', !isUp)}
      {hasSlowDisk ? button('Repair disk', 'fast', !isUp) : button('Slow disk', 'slow', !isUp)}
      <span>Links to</span>
      {view.nodes
        .filter((other) => other.id !== id)
        .map((other) => {
          const isLinked = !view.cuts.some((pair) => pair.includes(id) && pair.includes(other.id));
          return (
            <button
              type="button"
              key={other.id}
              aria-pressed={isLinked}
              disabled={isLinked && !isUp}
              onClick={() => change(isLinked ? 'cut' : 'heal', other.id)}
            >
              {other.id}
            </button>
          );
        })}
    </fieldset>
  );
}
