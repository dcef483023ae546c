import type { ClusterView, FiguresView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { countText, durationText, milliseconds, sizeText, trendText, UNKNOWN } from './format';

const HEIGHT = 30;

interface FiguresProps {
  readonly figures: FiguresView;
  readonly cluster: ClusterView;
}

/** The key figures at the top of the Cluster screen. */
export function Figures({ figures, cluster }: FiguresProps): JSX.Element {
  const { members, isWritable, isDirectory } = cluster;
  const { load, minutes, disk, keys, dataBytes, backupAgeMs, commitWaitMs } = figures;
  const connections = members.flatMap((member) => member.connections ?? []);
  const rate =
    load && (load.perSecond < 10 ? Number(load.perSecond.toFixed(1)) : Math.round(load.perSecond));
  const missing = `needs ${isDirectory ? '' : '--http at the nodes, and '}the right --metrics`;
  const failed = load?.failures ? `; ${countText(load.failures)} failed or timed out` : '';
  const whose = load?.p99 ? `of the slowest node${failed}` : 'no requests in this minute';
  const waiting = commitWaitMs
    ? `a write has been waiting for ${durationText(commitWaitMs)}`
    : undefined;
  const stuck = isWritable ? waiting : 'writes fail or time out';
  return (
    <dl class="figures">
      <Figure
        name="Requests a second"
        value={countText(rate)}
        note={load ? `all nodes, last ${Math.min(60, minutes.length)} min` : missing}
        history={minutes.map(({ perSecond }) => perSecond)}
      />
      <Figure
        name="Latency, p99"
        value={milliseconds(stuck ? undefined : load?.p99)}
        note={stuck ?? (load ? whose : missing)}
        history={minutes.map(({ p99 }) => p99 ?? 0)}
      />
      <Figure
        name="Free disk"
        value={sizeText(disk?.freeBytes)}
        note={disk ? `node ${disk.node}; ${trendText(disk.history, disk.historyMs)}` : missing}
        history={disk?.history ?? []}
      />
      <Figure name="Keys" value={countText(keys)} />
      <Figure name="Data on disk" value={sizeText(dataBytes)} />
      <Figure
        name="Connections"
        value={
          connections.length === 0
            ? UNKNOWN
            : countText(connections.reduce((sum, one) => sum + one))
        }
      />
      <Figure
        name="Verified backup"
        value={backupAgeMs === undefined ? 'none' : `${durationText(backupAgeMs)} ago`}
      />
    </dl>
  );
}

interface FigureProps {
  readonly name: string;
  readonly value: string;
  readonly note?: string;
  /** One number for each minute. */
  readonly history?: readonly number[];
}

function Figure({ name, value, note, history }: FigureProps): JSX.Element {
  return (
    <div class={history ? 'card padded wide' : 'card padded'}>
      <dt>{name}</dt>
      <dd class="figure">{value}</dd>
      {history && (
        <dd>
          <Sparkline values={history} />
          <span class="quiet">{note}</span>
        </dd>
      )}
    </div>
  );
}

/**
 * A small plot with the newest value at the right. The scale begins at 0, so that a small change
 * looks small.
 */
function Sparkline({ values }: { readonly values: readonly number[] }): JSX.Element {
  const highest = Math.max(...values) || 1;
  // A line needs two points, so a single value is drawn twice.
  const drawn = values.length === 1 ? [...values, ...values] : values;
  const width = Math.max(1, drawn.length - 1);
  const line = drawn.map((value, at) => `${at},${HEIGHT - (value / highest) * HEIGHT}`).join(' ');
  return (
    <svg
      class="spark"
      viewBox={`0 0 ${width} ${HEIGHT}`}
      preserveAspectRatio="none"
      aria-hidden="true"
    >
      <polygon points={`0,${HEIGHT} ${line} ${width},${HEIGHT}`} />
      <polyline points={line} />
    </svg>
  );
}
