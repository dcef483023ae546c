const states = new Map<() => unknown, unknown>();

/** Returns a getter of state that is made on first use, and that no later script sees. */
export function perRun<State>(create: () => State): () => State {
  return () => {
    if (!states.has(create)) states.set(create, create());
    return states.get(create) as State;
  };
}

export function forgetRun(): void {
  if (states.size > 0) states.clear();
}
