/**
 * Generates the API reference of a package with TypeDoc, as Markdown.
 * Usage: `node scripts/api/reference.mjs packages/net DESTINATION`.
 */
import { resolve } from 'node:path';
import { Application } from 'typedoc';
import { load } from 'typedoc-plugin-markdown';
import { entriesOf, programOf } from './declarations.mjs';

const [folder, destination] = process.argv.slice(2);
const entries = entriesOf(folder);
/** @type {import('typedoc').TypeDocOptions & import('typedoc-plugin-markdown').PluginOptions} */
const options = {
  plugin: [load],
  name: `The API of ${entries[0].name}`,
  out: resolve(destination),
  logLevel: 'Error',
  readme: 'none',
  router: 'module',
  flattenOutputFiles: true,
  disableSources: true,
  excludeExternals: true,
  hidePageHeader: true,
  hideBreadcrumbs: true,
  useHTMLAnchors: true,
  useCodeBlocks: true,
  parametersFormat: 'table',
  interfacePropertiesFormat: 'table',
  classPropertiesFormat: 'table',
  typeDeclarationFormat: 'table',
};
const typedoc = await Application.bootstrapWithPlugins(options, []);
const program = programOf(entries);
const project = typedoc.converter.convert(
  entries.map(({ name, file }) => ({
    displayName: name,
    program,
    sourceFile: /** @type {import('typescript').SourceFile} */ (program.getSourceFile(file)),
  })),
);
await typedoc.generateOutputs(project);
if (typedoc.logger.hasErrors()) process.exitCode = 1;
