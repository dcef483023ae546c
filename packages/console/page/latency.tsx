import type { LatencyMinuteView, LatencyView } from '@dle/console';
import type { JSX } from 'preact';
import { milliseconds } from './format';
import { Plot } from './plot';
import { SlowCalls } from './slow-calls';
import { Loading, Trouble } from './trouble';
import { useAnswer } from './use-answer';

const REFRESH_MS = 10_000;

/** The Latency screen: plots the latency of requests, commits and flushes over the last hour. */
export function Latency({ node }: { readonly node: number }): JSX.Element {
  const { answer, problem } = useAnswer<LatencyView>('latency', REFRESH_MS);
  return (
    <>
      <h1>Node {answer?.node ?? node} in the last hour</h1>
      <Trouble problem={problem} />
      {!answer && !problem && <Loading />}
      {answer && (
        <>
          <Durations
            title="Requests"
            what="How long this node took to answer clients."
            minutes={answer.requests}
          />
          <Durations
            title="Commits"
            what="How long it took until a majority had stored a write. Only the leader measures it."
            minutes={answer.commits}
          />
          <Durations
            title="Flushes"
            what="How long the disk of this node took for an fsync."
            minutes={answer.flushes}
          />
        </>
      )}
      <SlowCalls />
    </>
  );
}

interface DurationsProps {
  readonly title: string;
  readonly what: string;
  readonly minutes: readonly LatencyMinuteView[];
}

function Durations({ title, what, minutes }: DurationsProps): JSX.Element {
  const last = minutes.findLast(({ count }) => count > 0);
  return (
    <section class="card padded" aria-label={title}>
      <h2>
        {title}
        {last &&
          `: half take up to ${milliseconds(last.p50)}, 99\u00a0% up to ${milliseconds(last.p99)}`}
      </h2>
      <p class="quiet">{what}</p>
      {last === undefined ? (
        <p>None in the last hour.</p>
      ) : (
        <>
          <Plot minutes={minutes} />
          <details>
            <summary>Table</summary>
            <Table minutes={minutes} />
          </details>
        </>
      )}
    </section>
  );
}

function Table({ minutes }: Pick<DurationsProps, 'minutes'>): JSX.Element {
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <th>Minute</th>
            <th class="number">Count</th>
            <th class="number">p50</th>
            <th class="number">p99</th>
          </tr>
        </thead>
        <tbody>
          {minutes.toReversed().map(({ at, count, p50, p99 }) => (
            <tr key={at}>
              <td>{new Date(at).toLocaleTimeString()}</td>
              <td class="number">{count.toLocaleString('en')}</td>
              <td class="number">{milliseconds(p50)}</td>
              <td class="number">{milliseconds(p99)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
