/** Node imports this before package-dle.ts and its children, which run on the machines of users. */
import fs from 'node:fs';
import module from 'node:module';
import { exitOnOldNode } from './old-node.mjs';

exitOnOldNode();
// An installer's clone of dle may lie in node_modules, where Node strips no types.
if (import.meta.url.includes('/node_modules/')) {
  module.registerHooks({
    load(url, context, next) {
      if (!url.endsWith('.ts')) return next(url, context);
      const source = module.stripTypeScriptTypes(fs.readFileSync(new URL(url), 'utf8'));
      return { format: 'module', source, shortCircuit: true };
    },
  });
}
