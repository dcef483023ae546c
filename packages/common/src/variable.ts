/**
 * Removes the blanks and quotes around a setting. systemd removes them from the lines of an
 * environment file, but Docker and Kubernetes pass them on.
 */
export function withoutQuotes(setting: string): string {
  const text = setting.trim();
  return /^(["'])(.*)\1$/s.exec(text)?.[2] ?? text;
}

/** Returns an environment variable without quotes. Undefined if it is missing or empty. */
export function variableIn(
  environment: Readonly<Record<string, string | undefined>>,
  name: string,
): string | undefined {
  return withoutQuotes(environment[name] ?? '') || undefined;
}
