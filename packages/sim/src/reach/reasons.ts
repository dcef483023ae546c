/** Why no seed runs a kind of message, or a file or folder of `apps/server/src`. */
export const REASONS: Readonly<Record<string, string>> = {};

export function reasonFor(name: string): string | undefined {
  return REASONS[name] ?? REASONS[`${name.split('/')[0]}/`];
}
