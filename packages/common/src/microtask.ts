const RESOLVED = Promise.resolve();

/** As `queueMicrotask`, which Jest's fake timers replace even before dle is loaded. */
export function startMicrotask(work: () => void): void {
  void RESOLVED.then(work);
}
