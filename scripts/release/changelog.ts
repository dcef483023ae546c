/** Turns changesets into an entry of CHANGELOG.md, the one changelog of all packages. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The sections of an entry in their order, by the kind of release that a changeset asks for. */
const SECTIONS = { major: 'Before you upgrade', minor: 'New', patch: 'Fixed' };
const CHANGESET = /^\s*---(.*?)\n---(.*)$/s;

/** A problem that the user has to solve. The message says how. */
export class ReleaseError extends Error {}

export interface Note {
  /** the changeset */
  file: string;
  /** undefined if the changeset names no package */
  section: string | undefined;
  text: string;
}

/** Returns the changesets that wait for a release, ordered by name. */
export function readNotes(root: string): Note[] {
  const folder = join(root, '.changeset');
  const names = readdirSync(folder).filter((name) => name.endsWith('.md') && name !== 'README.md');
  return names.sort().map((name) => {
    const file = join(folder, name);
    const [, packages, text = ''] = CHANGESET.exec(readFileSync(file, 'utf8')) ?? [];
    if (packages === undefined) {
      throw new ReleaseError(`.changeset/${name} is no changeset: write it with "npx changeset"`);
    }
    const asked = Object.entries(SECTIONS).find(([kind]) =>
      new RegExp(`:\\s*["']?${kind}\\b`).test(packages),
    );
    return { file, section: asked?.[1], text: text.trim().replace(/\s*\n\s*/g, ' ') };
  });
}

/**
 * Returns the changelog with the notes in the entry of `version`, which is the newest one. The
 * entry and its sections are created if they are missing.
 */
export function withNotes(changelog: string, version: string, notes: readonly Note[]) {
  const [title = '', ...entries] = changelog.split(/^(?=## )/m);
  if (newestVersion(changelog) !== version) entries.unshift(`## ${version}`);
  const parts = entries[0].split(/^(?=### )/m).map((part) => part.trimEnd());
  for (const section of Object.values(SECTIONS)) {
    const items = notes.filter((note) => note.section === section).map(({ text }) => `- ${text}`);
    if (items.length === 0) continue;
    const at = parts.findIndex((part) => part.startsWith(`### ${section}\n`));
    if (at < 0) parts.push(`### ${section}\n\n${items.join('\n')}`);
    else parts[at] += `\n${items.join('\n')}`;
  }
  return `${[title, ...parts, ...entries.slice(1)].map((part) => part.trimEnd()).join('\n\n')}\n`;
}

export function newestVersion(changelog: string) {
  return /^## (\S+)/m.exec(changelog)?.[1];
}
