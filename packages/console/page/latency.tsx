import type {
  ClusterView,
  LatencyMinuteView,
  LatencyView,
  NodeLatencyView,
} from '@dle/console/internal';
import type { JSX } from 'preact';
import { countText, durationText, milliseconds, timeText } from './format';
import { linkTo, type Place } from './place';
import { Plot } from './plot';
import { SlowCalls } from './slow-calls';
import { Table } from './table';
import { Loading, Trouble } from './trouble';
import { useAnswer } from './use-answer';

const REFRESH_MS = 5_000;
const HEADINGS = ['Node', '#Flushes', '#Commits', '#Requests', '#Failed or timed out', 'Role'];

interface LatencyProps {
  readonly place: Place;
  readonly cluster: ClusterView;
}

/** The Latency screen: compares the nodes, and plots the last hour of one of them. */
export function Latency({ place: { query }, cluster }: LatencyProps): JSX.Element {
  const { answer, problem } = useAnswer<LatencyView>('latency', REFRESH_MS);
  const own = answer?.node ?? cluster.node;
  const nodes = [{ node: own, latency: answer }, ...(answer?.others ?? [])];
  const chosen = Number(query.get('node') ?? own);
  const latency = nodes.find(({ node }) => node === chosen)?.latency;
  return (
    <>
      <h1>Latency</h1>
      {!cluster.isWritable && <p class="problem">{cluster.health[0]}</p>}
      <Trouble problem={problem} />
      {!answer && !problem && <Loading />}
      {answer && (
        <>
          <p class="quiet">The highest p99 of this minute and the one before.</p>
          <Table label="Nodes" headings={HEADINGS}>
            {nodes
              .toSorted((one, other) => one.node - other.node)
              .map((one) => (
                <NodeRow key={one.node} {...one} cluster={cluster} isChosen={one.node === chosen} />
              ))}
          </Table>
          <h2>Node {chosen} in the last hour</h2>
          {!latency && <p class="empty">This node does not answer, or runs without --http.</p>}
        </>
      )}
      {latency && (
        <>
          <Durations
            title="Requests"
            what="How long this node took to answer clients."
            minutes={latency.requests}
            waitMs={latency.commitWaitMs}
            isStuck={!cluster.isWritable}
          />
          <Durations
            title="Commits"
            what="How long it took until a majority had stored a write. Only the leader measures it."
            minutes={latency.commits}
            waitMs={latency.commitWaitMs}
            isStuck={!cluster.isWritable}
          />
          <Durations
            title="Flushes"
            what="How long the disk of this node took for an fsync."
            minutes={latency.flushes}
            waitMs={latency.flushWaitMs}
          />
        </>
      )}
      <SlowCalls />
    </>
  );
}

interface NodeRowProps extends NodeLatencyView {
  readonly cluster: ClusterView;
  readonly isChosen: boolean;
}

function NodeRow({ node, latency, cluster, isChosen }: NodeRowProps): JSX.Element {
  const counted = latency?.requests.slice(-2).flatMap(({ failures }) => failures ?? []) ?? [];
  const failures = counted.length === 0 ? undefined : counted.reduce((sum, one) => sum + one);
  return (
    <tr class={isChosen ? 'chosen' : undefined}>
      <td class="title">
        <a href={linkTo('latency', { node: `${node}` })} aria-current={isChosen || undefined}>
          Node {node}
        </a>
      </td>
      {(['flushes', 'commits', 'requests'] as const).map((kind) => {
        const p99s = latency?.[kind].slice(-2).flatMap(({ p99 }) => p99 ?? []) ?? [];
        const waitMs = kind === 'flushes' ? latency?.flushWaitMs : latency?.commitWaitMs;
        const p99 = milliseconds(p99s.length === 0 ? undefined : Math.max(...p99s));
        return (
          <td key={kind} class={waitMs ? 'number failed' : 'number'}>
            {waitMs ? `waiting ${durationText(waitMs)}` : p99}
          </td>
        );
      })}
      <td class={failures ? 'number failed' : 'number quiet'}>{countText(failures)}</td>
      <td class="quiet">{cluster.members.find(({ id }) => id === node)?.state}</td>
    </tr>
  );
}

interface DurationsProps {
  readonly title: string;
  readonly what: string;
  /** Empty if the node does not report them. */
  readonly minutes: readonly LatencyMinuteView[];
  /** The cluster takes no writes. Calls that wait for it are in no figure. */
  readonly isStuck?: boolean;
  /** For how long one of them has been hanging. It is in no figure either. */
  readonly waitMs: number | undefined;
}

function describeMinute({ count, failures = 0, p50, p99 }: LatencyMinuteView): string {
  const times = `half take up to ${milliseconds(p50)}, 99\u00a0% up to ${milliseconds(p99)}`;
  if (failures === 0) return times;
  const failed = `${countText(failures)} of ${countText(count)} failed or timed out`;
  // A request can fail at once, so the median of mostly failures would look fast.
  return 2 * failures >= count ? failed : `${failed}; ${times}`;
}

function describeNow({ minutes, isStuck, waitMs }: DurationsProps): string | undefined {
  if (isStuck) return 'writes fail or time out now';
  if (waitMs) return `one has been waiting for ${durationText(waitMs)}`;
  const last = minutes.findLast(({ count }) => count > 0);
  if (last === undefined) return minutes[0] && `none since ${timeText(minutes[0].at)}`;
  if (last === minutes.at(-1)) return describeMinute(last);
  return `none since the minute from ${timeText(last.at)}`;
}

function Durations(props: DurationsProps): JSX.Element {
  const { title, what, minutes } = props;
  const state = describeNow(props);
  const now = minutes.at(-1);
  const last = minutes.findLast(({ count }) => count > 0);
  return (
    <section class="card padded" aria-label={title}>
      <h2>
        {title}
        {state && `: ${state}`}
      </h2>
      <p class="quiet">
        {what}
        {last &&
          last !== now &&
          ` In the minute from ${timeText(last.at)}: ${describeMinute(last)}.`}
      </p>
      {last === undefined ? (
        <p>{now ? 'None in the last hour.' : 'The release of this node does not report them.'}</p>
      ) : (
        <>
          <Plot minutes={minutes} />
          <details>
            <summary>Table</summary>
            <Minutes minutes={minutes} />
          </details>
        </>
      )}
    </section>
  );
}

function Minutes({ minutes }: Pick<DurationsProps, 'minutes'>): JSX.Element {
  const hasFailures = minutes.some(({ failures }) => failures);
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <th>Minute</th>
            <th class="number">Count</th>
            <th class="number">p50</th>
            <th class="number">p99</th>
            {hasFailures && <th class="number">Failed or timed out</th>}
          </tr>
        </thead>
        <tbody>
          {minutes.toReversed().map(({ at, count, failures, p50, p99 }) => (
            <tr key={at}>
              <td>{new Date(at).toLocaleTimeString()}</td>
              <td class="number">{count.toLocaleString('en')}</td>
              <td class="number">{milliseconds(p50)}</td>
              <td class="number">{milliseconds(p99)}</td>
              {hasFailures && <td class="number">{countText(failures)}</td>}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
