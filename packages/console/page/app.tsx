import type { ClusterView } from '@dle/console/internal';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Cluster, Silence } from './cluster';
import { forbidEditing } from './editing';
import { Keys } from './keys';
import { Latency } from './latency';
import { Locks } from './locks';
import { Login, Logout } from './login';
import { learnConsoles, needsLogin, Refusal, standIn } from './node';
import { usePlace } from './place';
import { Queues } from './queues';
import { IsTold, Loading, Trouble } from './trouble';
import { askAgain, useAnswer } from './use-answer';

const REFRESH_MS = 2_000;
const COLOURS = 3;

const SCREENS = {
  cluster: 'Cluster',
  keys: 'Keys',
  queues: 'Queues',
  locks: 'Locks',
  latency: 'Latency',
} as const;
type Screen = keyof typeof SCREENS;

export function App(): JSX.Element {
  const place = usePlace();
  const screen = Object.hasOwn(SCREENS, place.screen) ? (place.screen as Screen) : 'cluster';
  const { answer: view, problem } = useAnswer<ClusterView>('cluster', REFRESH_MS);
  useEffect(() => view && learnConsoles(view), [view]);
  const name = view?.cluster?.slice(0, 8);
  const isDirectory = view?.isDirectory === true;
  const titles = isDirectory ? { ...SCREENS, cluster: 'Overview' } : SCREENS;
  useEffect(() => {
    document.title = `${titles[screen]} ${name ?? ''} - dle`;
  }, [screen, name]);
  const [warning, setWarning] = useState<string>();
  const loginChanged = (newWarning?: string): void => {
    setWarning(newWarning);
    forbidEditing();
    void askAgain('cluster');
  };
  const isSilent = screen === 'cluster' && problem !== undefined && !(problem instanceof Refusal);
  const other = standIn();
  return (
    <>
      <header>
        <b class="brand">dle</b>
        {view && (
          <span class={`name colour-${colourOf(view.cluster)}`}>
            {name === undefined
              ? 'no cluster yet'
              : `${isDirectory ? 'directory' : 'cluster'} ${name}`}
          </span>
        )}
        {view && !isDirectory && <span class="quiet">node {view.node}</span>}
        <nav class="tabs" aria-label="Screens">
          {Object.entries(titles).map(([id, title]) => (
            <a key={id} href={`#${id}`} aria-current={id === screen ? 'page' : undefined}>
              {title}
            </a>
          ))}
          <a href={`${other ?? '.'}/playground/`}>Playground</a>
        </nav>
        {view?.login && <Logout done={loginChanged} />}
      </header>
      <main tabIndex={-1}>
        {other !== undefined && problem === undefined && (
          <p class="moved quiet">
            This page has lost its own node, and now uses the console at{' '}
            <a href={`${other}/${window.location.hash}`}>{other}</a>
          </p>
        )}
        {warning && (
          <p class="problem" role="alert">
            {warning}
          </p>
        )}
        {needsLogin(problem) ? (
          <Login reason={problem.message} done={() => loginChanged()} />
        ) : isSilent ? (
          <Silence isDirectory={isDirectory} />
        ) : (
          <Trouble problem={problem} />
        )}
        {!view && !problem && <Loading />}
        {view && (
          <IsTold.Provider value={problem !== undefined}>
            {screen === 'cluster' && problem === undefined && <Cluster view={view} />}
            {screen === 'keys' && <Keys place={place} />}
            {screen === 'queues' && <Queues place={place} isDirectory={isDirectory} />}
            {screen === 'locks' && <Locks place={place} isDirectory={isDirectory} />}
            {screen === 'latency' && <Latency place={place} cluster={view} />}
          </IsTold.Provider>
        )}
      </main>
    </>
  );
}

/** Returns the same colour for a cluster each time. */
function colourOf(cluster: string = ''): number {
  return [...cluster].reduce((sum, letter) => sum + letter.charCodeAt(0), 0) % COLOURS;
}
