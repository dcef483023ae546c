import type { NodeId } from '@dle/raft';
import { Component, type JSX } from 'preact';
import { formatLink } from '../link.js';
import type { Player } from '../player.js';
import { Actions } from './actions.js';
import { Legend } from './legend.js';
import { Answers, Logs } from './logs.js';
import { Ring } from './ring.js';
import { sentenceOf } from './sentence.js';
import { StoryList } from './story-list.js';
import { Telling } from './telling.js';
import { Timeline } from './timeline.js';

/** A node serves the page at this path. A copy of the folder has no console above it. */
const IS_IN_CONSOLE = /^https?:.*\/playground\/$/.test(location.origin + location.pathname);

interface AppProps {
  readonly player: Player;
  /** What is wrong with the link that was opened. */
  readonly problem: string | undefined;
}

interface AppState {
  readonly selected?: NodeId | undefined;
  /** What the page has to say about a link. */
  readonly notice?: string | undefined;
}

export class App extends Component<AppProps, AppState> {
  override state: AppState = { notice: this.props.problem };
  readonly #still: MediaQueryList = matchMedia('(prefers-reduced-motion: reduce)');
  #lastFrame = 0;
  #frame = 0;

  /** Does something with the player, and shows the result. */
  readonly #act = (action: (player: Player) => void): void => {
    action(this.props.player);
    // The address must not show another moment than the page.
    if (location.hash !== '') history.replaceState(null, '', location.pathname + location.search);
    this.setState({ notice: undefined });
    if (this.#frame !== 0 || !this.props.player.isPlaying) return;
    this.#lastFrame = performance.now();
    this.#frame = requestAnimationFrame(this.#showFrame);
  };

  readonly #showFrame = (now: number): void => {
    const { player } = this.props;
    player.advance(now - this.#lastFrame, !this.#still.matches);
    this.#lastFrame = now;
    this.forceUpdate();
    this.#frame = player.isPlaying ? requestAnimationFrame(this.#showFrame) : 0;
  };

  readonly #copyLink = async (): Promise<void> => {
    history.replaceState(null, '', `#${formatLink(this.props.player)}`);
    try {
      await navigator.clipboard.writeText(location.href);
      this.setState({ notice: 'The link is copied. It reproduces what you see.' });
    } catch {
      // Browsers copy only on pages of this machine and of https.
      this.setState({ notice: 'Copy the link from the address bar. It reproduces what you see.' });
    }
  };

  readonly #select = (id: NodeId): void => {
    this.setState({ selected: id === this.state.selected ? undefined : id });
    this.#act((player) => player.pause());
  };

  override render(): JSX.Element {
    const { player } = this.props;
    const { selected, notice } = this.state;
    const { view, clock } = player;
    return (
      <>
        <header>
          <b>dle playground</b>
          <StoryList show={player.show} act={this.#act} />
          <small>Runs in this page. Connected to no cluster.</small>
          {IS_IN_CONSOLE && <a href="../">Console</a>}
          <button type="button" onClick={this.#copyLink}>
            Copy link
          </button>
        </header>
        <main>
          <p class="notice" role="status">
            {notice}
          </p>
          <h1 aria-live="polite">{sentenceOf(view)}</h1>
          <Telling player={player} act={this.#act} />
          <div class="columns">
            <div>
              <Ring
                view={view}
                clock={clock}
                hasArrows={player.isStill}
                selected={selected}
                onSelect={this.#select}
              />
              <Actions view={view} canAct={player.canAct} selected={selected} act={this.#act} />
            </div>
            <div>
              <Answers writes={view.writes} />
              <Logs view={view} />
              <Legend />
            </div>
          </div>
        </main>
        <Timeline player={player} act={this.#act} />
      </>
    );
  }
}
