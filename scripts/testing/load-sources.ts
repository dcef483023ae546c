/** Lets Node load the sources and the tests as they are, without a build. */
import { registerHooks } from 'node:module';

const TYPESCRIPT = /\.ts(?:\?|$)/;
const RELATIVE_SOURCE = /^\.(?!.*\/dist\/).*\.js$/;

// A source imports `name.ts` as `./name.js`, which is its name in the build.
registerHooks({
  resolve(specifier, context, next) {
    const isSource = TYPESCRIPT.test(context.parentURL ?? '') && RELATIVE_SOURCE.test(specifier);
    return next(isSource ? specifier.replace(/js$/, 'ts') : specifier, context);
  },
});
