/**
 * Generates the API reference of a package with TypeDoc, as Markdown.
 * Usage: `node scripts/api/reference.ts packages/net DESTINATION`.
 */
import { resolve } from 'node:path';
import { Application, PageEvent, type Reflection, type TypeDocOptions } from 'typedoc';
import { load, type PluginOptions } from 'typedoc-plugin-markdown';
import type { SourceFile } from 'typescript';
import { entriesOf, FOR_APPLICATIONS, programOf } from './declarations.ts';

const [folder, destination] = process.argv.slice(2);
const entries = entriesOf(folder);
const options: TypeDocOptions & PluginOptions = {
  plugin: [load],
  name: `The API of ${entries[0].name}`,
  out: resolve(destination),
  logLevel: 'Error',
  readme: 'none',
  router: 'module',
  flattenOutputFiles: true,
  disableSources: true,
  excludeExternals: true,
  excludeInternal: true,
  alwaysCreateEntryPointModule: true,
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
    sourceFile: program.getSourceFile(file) as SourceFile,
  })),
);
typedoc.renderer.on(PageEvent.END, (page) => {
  if (page.model === project) page.contents = firstPage();
});
await typedoc.generateOutputs(project);
if (typedoc.logger.hasErrors()) process.exitCode = 1;

/** Lists each name for applications, and then only the entry points of the building blocks. */
function firstPage() {
  const link = (target: Reflection) =>
    `[\`${target.name}\`](${typedoc.renderer.router?.getFullUrl(target)})`;
  const modules = project.children ?? [];
  const leading = modules.filter(({ name }) => FOR_APPLICATIONS.test(name));
  const blocks = modules.filter((module) => !leading.includes(module));
  const paragraphs = [`# ${options.name}`];
  if (leading.length > 0) paragraphs.push('## For applications');
  for (const module of leading) {
    paragraphs.push(`### ${link(module)}`, (module.children ?? []).map(link).join(', '));
  }
  if (blocks.length > 0) {
    paragraphs.push(
      '## Building blocks',
      'dle is built and tested with these. Use them to build a server or a tool of your own.',
      blocks.map((module) => `- ${link(module)}`).join('\n'),
    );
  }
  return `${paragraphs.join('\n\n')}\n`;
}
