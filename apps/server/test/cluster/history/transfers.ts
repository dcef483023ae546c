/** A transaction that moves an amount from one account to another and writes a receipt. */
export interface Transfer {
  readonly name: string;
  readonly from: string;
  readonly to: string;
  readonly amount: number;
  /** `repeated`: the transaction found its own receipt. */
  readonly outcome: 'ok' | 'repeated' | 'unknown' | 'failed';
}

/**
 * Checks the final accounts: each transfer must be complete or missing. An acknowledged one must
 * have happened once, and a failed one never.
 */
export function transferProblems(
  transfers: readonly Transfer[],
  receipts: ReadonlySet<string>,
  balances: ReadonlyMap<string, number>,
): string[] {
  const problems: string[] = [];
  const expected = new Map([...balances.keys()].map((account) => [account, 0]));
  const add = (account: string, amount: number): void => {
    expected.set(account, (expected.get(account) ?? 0) + amount);
  };
  for (const { name, from, to, amount, outcome } of transfers) {
    const isDone = receipts.has(name);
    if (outcome === 'repeated') problems.push(`transfer ${name} was done twice`);
    if (outcome === 'ok' && !isDone)
      problems.push(`transfer ${name} was acknowledged, and is lost`);
    if (outcome === 'failed' && isDone) problems.push(`transfer ${name} failed, and was done`);
    if (!isDone) continue;
    add(from, -amount);
    add(to, amount);
  }
  for (const [account, amount] of expected) {
    const balance = balances.get(account) ?? 0;
    if (balance === amount) continue;
    problems.push(`${account} has ${balance}, and its receipts come to ${amount}`);
  }
  return problems;
}
