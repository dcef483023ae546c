import { fileURLToPath } from 'node:url';
import { defineConfig, type UserConfig } from 'vite';

/**
 * Builds `dist/site`: a folder of static files with relative links. The script is no module, and no
 * link asks for CORS, so that the page also works when it is opened from a disk.
 */
const config: UserConfig = defineConfig({
  root: fileURLToPath(new URL('src', import.meta.url)),
  base: './',
  // Vite reads no tsconfig.json below node_modules, where an installer may put its clone of dle.
  oxc: { jsx: { importSource: 'preact' } },
  build: {
    outDir: fileURLToPath(new URL('dist/site', import.meta.url)),
    emptyOutDir: true,
    assetsInlineLimit: 0,
    modulePreload: false,
    // Otherwise the script would add the style sheet, which the content policy of a node forbids.
    cssCodeSplit: false,
    // The page uses no part of @dle/raft that imports these.
    rolldownOptions: { external: /^(?:node:|@dle\/(?:net|storage)$)/, output: { format: 'iife' } },
  },
  plugins: [
    {
      name: 'plain-links',
      transformIndexHtml: {
        order: 'post',
        handler: (html) =>
          html.replace('type="module" crossorigin', 'defer').replaceAll(' crossorigin', ''),
      },
    },
  ],
});
export default config;
