import type { LocksView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { keyName, keyOfText } from './bytes';
import { countText, durationText } from './format';
import { endpointsFlag, linkTo, type ScreenProps } from './place';
import { Search } from './search';
import { Table } from './table';
import { Loading, Trouble } from './trouble';
import { useAnswer } from './use-answer';

const REFRESH_MS = 2_000;
const HEADINGS = ['Lock', '#Waiting', '#Held for', 'Holder', '#Fencing token'];

/** The Locks screen: lists the held locks with their holders and the number of waiting calls. */
export function Locks({ place: { query }, isDirectory }: ScreenProps): JSX.Element {
  const begins = query.get('begins') ?? '';
  const { answer, problem } = useAnswer<LocksView>(`locks?prefix=${keyOfText(begins)}`, REFRESH_MS);
  return (
    <>
      <h1>Locks</h1>
      <Search
        label="Prefix"
        text={begins}
        shows={['locks']}
        linkTo={(text) => linkTo('locks', { begins: text })}
      />
      <Trouble problem={problem} />
      {!answer && !problem && <Loading />}
      {answer?.locks.length === 0 && (
        <p class="empty">
          No lock {begins !== '' && 'with this prefix '}is held. Take one with{' '}
          <code>dle lock NAME{endpointsFlag(isDirectory)} -- COMMAND</code>
        </p>
      )}
      {answer !== undefined && answer.locks.length > 0 && (
        <Table label="Held locks" headings={HEADINGS}>
          {answer.locks.map(({ key, holder, session, heldMs, waiting, token }) => (
            <tr key={key}>
              <td class="title strong">{keyName(key)}</td>
              <td class={waiting > 0 ? 'number strong' : 'number quiet'}>{countText(waiting)}</td>
              <td class="number">{durationText(heldMs)}</td>
              <td>{holder ?? `session ${session}`}</td>
              <td class="number quiet">{token}</td>
            </tr>
          ))}
        </Table>
      )}
      {answer?.hasMore && <p class="quiet">More locks are held. Type a prefix to see them.</p>}
    </>
  );
}
