/** An invariant of Raft does not hold. */
export class InvariantViolation extends Error {
  override readonly name: string = 'InvariantViolation';
}

/** @throws InvariantViolation with the message `broken`, unless `holds` is true. */
export function check(holds: boolean, broken: string): void {
  if (!holds) throw new InvariantViolation(broken);
}
