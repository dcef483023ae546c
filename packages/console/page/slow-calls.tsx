import type { SlowCallsView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { amountText, milliseconds } from './format';
import { Table } from './table';
import { Trouble } from './trouble';
import { useAnswer } from './use-answer';

const REFRESH_MS = 5_000;
const HEADINGS = ['Time', '#Took', 'Call', 'Waited for', 'Client', 'Token', '#Node'];

/** Lists the slow calls of all nodes, with their clients. */
export function SlowCalls(): JSX.Element {
  const { answer, problem } = useAnswer<SlowCallsView>('slow', REFRESH_MS);
  return (
    <>
      <h2>Slow calls at all nodes</h2>
      <Trouble problem={problem} />
      {answer?.calls.length === 0 && <p class="empty">No call has run or waited for long.</p>}
      {answer !== undefined && answer.calls.length > 0 && (
        <Table label="Slow calls" headings={HEADINGS}>
          {answer.calls.map(({ at, ms, call, waitedFor, name, address, token, node }) => (
            <tr key={`${node} ${at}`}>
              <td>{new Date(at).toLocaleString()}</td>
              <td class="number strong">{milliseconds(ms)}</td>
              <td class="title">{call}</td>
              <td>{waitedFor}</td>
              <td>{`${name} ${address}`}</td>
              <td class="quiet">{token}</td>
              <td class="number quiet">{node}</td>
            </tr>
          ))}
        </Table>
      )}
      {answer?.older ? (
        <p class="quiet">
          <code>SLOWLOG GET -1</code> also lists {amountText(answer.older, 'older call')}.
        </p>
      ) : null}
    </>
  );
}
