import type { ClusterView } from '@dle/console';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { Cluster, Silence } from './cluster';
import { Keys } from './keys';
import { Latency } from './latency';
import { Login } from './login';
import { learnConsoles, Refusal } from './node';
import { usePlace } from './place';
import { IsTold, Trouble } from './trouble';
import { useAnswer } from './use-answer';

const REFRESH_MS = 2_000;
const COLOURS = 3;

const SCREENS = { cluster: 'Cluster', keys: 'Keys', latency: 'Latency' } as const;
type Screen = keyof typeof SCREENS;

export function App(): JSX.Element {
  const place = usePlace();
  const screen = Object.hasOwn(SCREENS, place.screen) ? (place.screen as Screen) : 'cluster';
  const { answer: view, problem, again } = useAnswer<ClusterView>('cluster', REFRESH_MS);
  useEffect(() => view && learnConsoles(view.consoles), [view]);
  const name = view?.cluster?.slice(0, 8);
  useEffect(() => {
    document.title = `${SCREENS[screen]} ${name ?? ''} - dle`;
  }, [screen, name]);
  const needsLogin = problem instanceof Refusal && problem.code === 'DLE_UNAUTHENTICATED';
  const isSilent = screen === 'cluster' && problem !== undefined && !(problem instanceof Refusal);
  return (
    <>
      <header>
        {view && (
          <span class={`name colour-${colourOf(view.cluster)}`}>
            {name === undefined ? 'no cluster yet' : `cluster ${name}`}
          </span>
        )}
        {view && <span>node {view.node}</span>}
        <nav>
          {Object.entries(SCREENS).map(([id, title]) => (
            <a key={id} href={`#${id}`} aria-current={id === screen ? 'page' : undefined}>
              {title}
            </a>
          ))}
          <a href="playground/">Playground</a>
        </nav>
      </header>
      <main>
        {needsLogin ? (
          <Login done={again} />
        ) : isSilent ? (
          <Silence />
        ) : (
          <Trouble problem={problem} />
        )}
        {view && !needsLogin && (
          <IsTold.Provider value={problem !== undefined}>
            {screen === 'cluster' && problem === undefined && <Cluster view={view} />}
            {screen === 'keys' && <Keys place={place} />}
            {screen === 'latency' && <Latency node={view.node} />}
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
