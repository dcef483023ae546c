/**
 * Packs the separate packages into a folder, from which they install without being on a registry.
 * It works in a fresh clone. Usage, in the project that needs them: `node …/pack.mjs FOLDER`.
 */
import { exitOnOldNode } from './old-node.mjs';

exitOnOldNode();
// An old Node would fail at a static import of TypeScript, before the check.
await import('./pack-vendor.ts');
