import type { NodeId } from '@dle/raft';
import type { JSX } from 'preact';
import type { MessageView, NodeView, View } from '../run/view.js';

const WIDTH = 480;
const RADIUS = 34;
/** The longest election timeout: the ring of a timer is then full. */
const FULL_TIMER_MS = 300;

interface Point {
  readonly x: number;
  readonly y: number;
}

interface RingProps {
  readonly view: View;
  readonly clock: number;
  /** Arrows show where messages go while nothing moves. */
  readonly hasArrows: boolean;
  readonly selected: NodeId | undefined;
  readonly onSelect: (id: NodeId) => void;
}

/** The nodes, their timers, and the messages between them. */
export function Ring({ view, clock, hasArrows, selected, onSelect }: RingProps): JSX.Element {
  const places = view.nodes.map((_, position) => placeOf(position, view.nodes.length));
  const line = (a: NodeId, b: NodeId) => shorten(places[a - 1]!, places[b - 1]!);
  return (
    <svg class="ring" viewBox={`0 0 ${WIDTH} ${heightOf(places)}`}>
      <title>Nodes</title>
      {view.nodes.flatMap(({ id: a }) =>
        view.nodes
          .slice(a)
          .map(({ id: b }) => (
            <Link
              key={`${a}-${b}`}
              line={line(a, b)}
              isCut={view.cuts.some(([one, other]) => one === a && other === b)}
            />
          )),
      )}
      {view.messages.map((message) => (
        <Message
          key={message.id}
          message={message}
          line={line(message.from, message.to)}
          clock={clock}
          hasArrow={hasArrows}
        />
      ))}
      {view.nodes.map((node, position) => (
        <Node
          key={node.id}
          node={node}
          place={places[position]!}
          clock={clock}
          isSelected={node.id === selected}
          onSelect={() => onSelect(node.id)}
        />
      ))}
    </svg>
  );
}

function heightOf(places: readonly Point[]): number {
  return Math.max(...places.map(({ y }) => y)) + RADIUS + 30;
}

function placeOf(position: number, count: number): Point {
  const angle = (2 * Math.PI * position) / count;
  return { x: WIDTH / 2 + 176 * Math.sin(angle), y: 168 - 120 * Math.cos(angle) };
}

/** Returns the part of the line between two nodes that is outside of both. */
function shorten(from: Point, to: Point): readonly [Point, Point] {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const part = (RADIUS + 16) / length;
  return [between(from, to, part), between(from, to, 1 - part)];
}

function between(from: Point, to: Point, part: number): Point {
  return { x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part };
}

interface LinkProps {
  readonly line: readonly [Point, Point];
  readonly isCut: boolean;
}

/** A link that is cut has a gap with a cross. */
function Link({ line: [from, to], isCut }: LinkProps): JSX.Element {
  const stretch = (a: Point, b: Point): string => `M${a.x} ${a.y}L${b.x} ${b.y}`;
  if (!isCut) return <path class="link" d={stretch(from, to)} />;
  const gap = 11 / Math.hypot(to.x - from.x, to.y - from.y);
  const { x, y } = between(from, to, 0.5);
  const halves =
    stretch(from, between(from, to, 0.5 - gap)) + stretch(between(from, to, 0.5 + gap), to);
  return (
    <g class="cut">
      <path d={halves} />
      <path class="cross" d={`M${x - 5} ${y - 5}l10 10m0 -10l-10 10`} />
    </g>
  );
}

interface MessageProps {
  readonly message: MessageView;
  readonly line: readonly [Point, Point];
  readonly clock: number;
  readonly hasArrow: boolean;
}

function Message({ message, line, clock, hasArrow }: MessageProps): JSX.Element {
  const { sentAt, arrivesAt, kind, term } = message;
  const [from, to] = line;
  const part = Math.min(1, Math.max(0, (clock - sentAt) / (arrivesAt - sentAt)));
  const { x, y } = between(from, to, part);
  const angle = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI;
  return (
    <g class={`message ${kind} ${termClass(term)}`}>
      {hasArrow && kind !== 'other' && (
        <>
          <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
          <path d="M-9-6L1 0L-9 6z" transform={`translate(${to.x} ${to.y}) rotate(${angle})`} />
        </>
      )}
      {kind === 'vote' ? (
        <rect x={x - 8} y={y - 8} width="16" height="16" />
      ) : (
        <circle cx={x} cy={y} r={kind === 'other' ? 4 : 9} />
      )}
    </g>
  );
}

interface NodeProps {
  readonly node: NodeView;
  readonly place: Point;
  readonly clock: number;
  readonly isSelected: boolean;
  readonly onSelect: () => void;
}

function Node({ node, place, clock, isSelected, onSelect }: NodeProps): JSX.Element {
  const { id, isUp, role, term, deadline, hasSlowDisk } = node;
  const leads = isUp && role === 'leader';
  const state = isUp ? `term ${term}` : 'stopped';
  const length = 2 * Math.PI * (RADIUS + 7);
  const left = isUp && !leads ? Math.min(1, Math.max(0, (deadline - clock) / FULL_TIMER_MS)) : 0;
  const classes = [
    'node',
    termClass(term),
    leads && 'leads',
    !isUp && 'down',
    isSelected && 'chosen',
  ];
  return (
    // biome-ignore lint/a11y/useSemanticElements: an SVG has no buttons
    <g
      class={classes.filter(Boolean).join(' ')}
      transform={`translate(${place.x} ${place.y})`}
      role="button"
      tabindex={0}
      aria-pressed={isSelected}
      aria-label={`Node ${id} ${state}${hasSlowDisk ? ' slow disk' : ''}${leads ? ', leads' : ''}`}
      onClick={onSelect}
      onKeyDown={(event) => {
        if (event.key !== 'Enter' && event.key !== ' ') return;
        event.preventDefault();
        onSelect();
      }}
    >
      <circle class="focus" r={RADIUS + 13} />
      <circle class="body" r={RADIUS} />
      <circle
        class="timer"
        r={RADIUS + 7}
        stroke-dasharray={`${left * length} ${length}`}
        transform="rotate(-90)"
      />
      <text y="-2">
        {leads && '★ '}
        {id}
      </text>{' '}
      <text class="small" y="15">
        {state}
      </text>
      {hasSlowDisk && (
        <text class="small" y={RADIUS + 26}>
          slow disk
        </text>
      )}
    </g>
  );
}

export function termClass(term: number): string {
  return `t${term % 4}`;
}
