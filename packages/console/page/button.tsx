import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

type Act = () => unknown;

/** After a change, a list moves. A second tap within this many milliseconds is not meant for it. */
const SETTLE_MS = 700;
/** The size of a finger, in pixels. */
const SPOT = 44;

/** Where the pointer has last gone down. */
let pointer = { x: 0, y: 0 };
/** The spot of the last change, and until when it takes no other one. */
let changed = { ...pointer, until: 0 };
window.addEventListener('pointerdown', ({ x, y }) => {
  pointer = { x, y };
});

function isSecondTap({ x, y, detail }: MouseEvent): boolean {
  const isNear = Math.hypot(x - changed.x, y - changed.y) < SPOT;
  // A click by the keyboard has no `detail`.
  return detail > 0 && isNear && performance.now() < changed.until;
}

/** Returns whether an action is running, and a function that starts one unless one is running. */
export function useRunning(): [boolean, (act: Act) => Promise<void>] {
  const [isBusy, setBusy] = useState(false);
  // The state changes only with the next rendering, which a second click may precede.
  const isRunning = useRef(false);
  const run = async (act: Act): Promise<void> => {
    if (isRunning.current) return;
    const done = act();
    if (!(done instanceof Promise)) return;
    isRunning.current = true;
    setBusy(true);
    const change = { ...pointer, until: Number.POSITIVE_INFINITY };
    changed = change;
    await done.finally(() => {
      change.until = performance.now() + SETTLE_MS;
      isRunning.current = false;
      setBusy(false);
    });
  };
  return [isBusy, run];
}

interface ButtonProps {
  /** If it returns a promise, the button is busy until that settles. */
  readonly act: (button: HTMLElement) => unknown;
  /** Unlike `disabled`, this leaves the focus on the button. */
  readonly isOff?: boolean;
  readonly isBusy?: boolean;
  /** The button changes data without a question, so it ignores the second tap of another one. */
  readonly isChange?: boolean;
  /** The button gets the focus if its part of the page loses it. See `keepFocus`. */
  readonly isFirst?: boolean;
  readonly class?: string;
  readonly children: ComponentChildren;
}

/**
 * A button that acts once for each gesture. It ignores a key that is held down, and the second
 * click of a double click, also if the first one went to something else at the same spot.
 */
export function Button({ act, isOff, isFirst, children, ...props }: ButtonProps): JSX.Element {
  const [isRunning, run] = useRunning();
  const isBusy = isRunning || props.isBusy;
  return (
    <button
      type="button"
      class={props.class}
      aria-busy={isBusy}
      aria-disabled={isBusy || isOff}
      data-first={isFirst}
      onKeyDown={(event) => event.repeat && event.key === 'Enter' && event.preventDefault()}
      onClick={(event) => {
        const { detail, currentTarget } = event;
        if (props.isChange && isSecondTap(event)) return;
        if (detail <= 1 && !isBusy && !isOff) void run(() => act(currentTarget));
      }}
    >
      {children}
    </button>
  );
}

interface ConfirmedProps {
  readonly label: string;
  /** Names what will change. */
  readonly question: string;
  /** The label of the button that confirms. */
  readonly sure: string;
  readonly act: Act;
}

/**
 * A button that asks for confirmation. The dialog opens in the other half of the window with the
 * focus on Cancel, so that repeating the gesture confirms nothing.
 */
export function Confirmed({ label, question, sure, act }: ConfirmedProps): JSX.Element {
  const [half, setHalf] = useState<'upper' | 'lower'>();
  const [isBusy, run] = useRunning();
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), [half]);
  const open = (button: HTMLElement): void =>
    setHalf(button.getBoundingClientRect().top < window.innerHeight / 2 ? 'lower' : 'upper');
  const close = (): void => {
    dialog.current?.close();
    setHalf(undefined);
  };
  const confirm = (): void => {
    close();
    void run(act);
  };
  return (
    <>
      <Button act={open} isBusy={isBusy}>
        {label}
      </Button>
      {half && (
        <dialog ref={dialog} class={`card padded ${half}`} aria-label={question} onClose={close}>
          <p>{question}</p>
          <p class="row">
            <Button act={close}>Cancel</Button>
            <Button class="danger" act={confirm}>
              {sure}
            </Button>
          </p>
        </dialog>
      )}
    </>
  );
}
