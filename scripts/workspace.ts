/** Finds the packages of this repository, for all scripts. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The top folder of the repository. */
export const REPOSITORY = join(import.meta.dirname, '../');

/** The folders that contain the packages, as in pnpm-workspace.yaml. */
const PACKAGE_FOLDERS = ['packages', 'apps'];

type Names = Record<string, string>;

/** The content of a package.json. */
export interface Manifest {
  [field: string]: unknown;
  name: string;
  version: string;
  private?: boolean;
  /** The files of each entry point, by their conditions. */
  exports: Record<string, Names>;
  bin?: Names;
  dependencies?: Names;
  devDependencies?: Names;
  peerDependencies?: Names;
  optionalDependencies?: Names;
}

export interface WorkspacePackage {
  /** relative to the top folder, with forward slashes, such as `packages/net` */
  folder: string;
  manifest: Manifest;
}

/** Returns all packages below `root`, sorted by folder. */
export function workspacePackages(root: string = REPOSITORY): WorkspacePackage[] {
  return PACKAGE_FOLDERS.filter((folder) => existsSync(join(root, folder)))
    .flatMap((folder) => readdirSync(join(root, folder)).map((name) => `${folder}/${name}`))
    .filter((folder) => existsSync(join(root, folder, 'package.json')))
    .map((folder) => ({ folder, manifest: readJson(join(root, folder, 'package.json')) }));
}

export function readJson(file: string) {
  return JSON.parse(readFileSync(file, 'utf8'));
}

/** Returns the `exports` of a package as users get them. */
export function publishedExports(manifest: Manifest) {
  const { './test-support': _, ...published } = manifest.exports;
  return published;
}
