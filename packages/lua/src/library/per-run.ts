const endings: (() => void)[] = [];

/** Returns a getter of state that is made on first use, and that no later script sees. */
export function perRun<State>(create: () => State, end?: (state: State) => void): () => State {
  let state: State | undefined;
  const forget = () => {
    end?.(state!);
    state = undefined;
  };
  return () => {
    if (state === undefined) {
      state = create();
      endings.push(forget);
    }
    return state;
  };
}

export function forgetRun(): void {
  while (endings.length > 0) endings.pop()!();
}
