// biome-ignore-all lint/suspicious/noTemplateCurlyInString: what is tested is source text.
/** Each rule is tested with a small tree that breaks it, and with a similar one that does not. */
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { cCycleProblems } from '../tidy/c-cycle-rules.ts';
import { layerProblems } from '../tidy/layer-rules.ts';
import { linkProblems } from '../tidy/link-rules.ts';
import { packageProblems } from '../tidy/package-rules.ts';
import { portProblems } from '../tidy/port-rules.ts';
import { readmeProblems } from '../tidy/readme-rules.ts';
import { longFiles, textProblems } from '../tidy/text-rules.ts';
import { readTree } from '../tidy/tree.ts';
import { findings, makeFolder, manifest } from './trees.ts';

describe('layers', () => {
  const RAFT = 'packages/raft/package.json';
  const STORAGE = 'packages/storage/package.json';

  test('an import that points up is found, in sources and in tests', () => {
    const files = {
      [STORAGE]: manifest('@dle/storage'),
      'packages/storage/src/a.ts': "// first\nimport { x } from '@dle/raft';\n",
      'packages/storage/test/a.test.ts': "import type { x } from '@dle/server';\n",
      'packages/storage/src/b.ts': "import { y } from '@dle/common';\n",
    };
    expect(findings(layerProblems, files)).toEqual([
      expect.stringMatching(
        /^packages\/storage\/src\/a.ts:2: @dle\/storage may not import @dle\/raft/,
      ),
      expect.stringMatching(
        /^packages\/storage\/test\/a.test.ts:1: .* may not import @dle\/server/,
      ),
    ]);
  });

  test.each(['dependencies', 'devDependencies', 'peerDependencies'])(
    'an import that points up is found in %s',
    (kind) => {
      const files = {
        [STORAGE]: manifest('@dle/storage', { [kind]: { '@dle/net': '*', x: '1' } }),
      };
      const [problem, ...others] = findings(layerProblems, files);
      expect(problem).toMatch(/package.json:\d\d: @dle\/storage may not import @dle\/net/);
      expect(others).toEqual([]);
    },
  );

  test('a package must be in the table', () => {
    const files = { 'packages/extra/package.json': manifest('@dle/extra') };
    expect(findings(layerProblems, files)).toEqual([expect.stringContaining('has no layer')]);
  });

  test.each([
    "export * from '@dle/common/dist/bytes.js';",
    "const x = await import('@dle/common/src/bytes.js');",
    "import '@dle/common/bytes';",
  ])('a deep import is found: %s', (line) => {
    const files = { [RAFT]: manifest('@dle/raft'), 'packages/raft/src/log/a.ts': line };
    expect(findings(layerProblems, files)).toEqual([
      expect.stringContaining('is not an entry point'),
    ]);
  });

  test('a path into another package is found, and a path to the top of the repository is allowed', () => {
    const files = {
      [RAFT]: manifest('@dle/raft'),
      'packages/raft/test/a.test.ts': "import { x } from '../../common/src/bytes.js';",
      'packages/raft/vitest.config.ts': "import { y } from '../../vitest.shared.ts';",
    };
    expect(findings(layerProblems, files)).toEqual([
      expect.stringContaining('is a path into packages/common'),
    ]);
  });

  test('test helpers can be imported only in tests', () => {
    const line = "import { MemVfs } from '@dle/storage/testing';";
    const files = {
      [RAFT]: manifest('@dle/raft'),
      'packages/raft/src/log/a.ts': line,
      'packages/raft/src/testing/b.ts': line,
      'packages/raft/test/c.test.ts': line,
    };
    expect(findings(layerProblems, files)).toEqual([
      expect.stringMatching(/^packages\/raft\/src\/log\/a.ts:1: .* is for tests/),
    ]);
  });

  test('a folder of storage imports from lower rows only', () => {
    const files = {
      [STORAGE]: manifest('@dle/storage'),
      'packages/storage/src/index.ts': "export { x } from './store/a.js';",
      'packages/storage/src/log/a.ts':
        "import { v } from '../vfs/a.js';\nimport { k } from '../hint-files/a.js';\n",
      'packages/storage/src/scan/a.ts': "import type { c } from '../compaction/a.js';",
      'packages/storage/src/extra/a.ts': "import { v } from '../vfs/a.js';",
    };
    expect(findings(layerProblems, files)).toEqual([
      expect.stringContaining('src/extra/a.ts:1: the folder extra has no row'),
      expect.stringContaining('src/log/a.ts:2: log may not import hint-files'),
      expect.stringContaining('src/scan/a.ts:1: scan may not import compaction'),
    ]);
  });

  test.each([
    [' compiler/  text\n syntax/  library/  text\n index.ts  text\n runtime/  text\n', 0],
    [' compiler/\n syntax/\n runtime/\n', 1],
    [' runtime/\n syntax/  library/\n compiler/\n', 1],
    ['', 1],
  ])('the map of folders in a README has the rows that are checked: %j', (map, problems) => {
    const readme = `# Lua\n\n## Source folders\n\n\`\`\`\n${map}\`\`\`\n`;
    expect(findings(layerProblems, { 'packages/lua/README.md': readme })).toHaveLength(problems);
  });

  test('in raft, only the log imports storage', () => {
    const line = "import { Log } from '@dle/storage/internal';";
    const files = {
      [RAFT]: manifest('@dle/raft'),
      'packages/raft/src/core/a.ts': line,
      'packages/raft/src/driver/b.ts': line,
      'packages/raft/src/index.ts': line,
      'packages/raft/src/log/c.ts': line,
    };
    expect(findings(layerProblems, files)).toEqual(
      ['core/a.ts', 'driver/b.ts', 'index.ts'].map((file) =>
        expect.stringMatching(`^packages/raft/src/${file}:1: only src/log`),
      ),
    );
  });
});

describe('cycles in C', () => {
  test('C files that call each other are found, also through a shared header', () => {
    const files = {
      'native/all.h': 'int one(void);\nint two(int a,\n        int b);',
      'native/a.c': '#include "all.h"\nint one(void) { return two(1, 2); }',
      'native/b.c': '#include "all.h"\nint two(int a,\n        int b) {\n  return run(one);\n}',
    };
    expect(findings(cCycleProblems, files)).toEqual([
      expect.stringMatching(/^native\/b.c:4: .* cycle: native\/a.c → native\/b.c → native\/a.c;/),
    ]);
  });

  test('a C file and its header count as one', () => {
    const files = {
      'native/a.h': 'static inline int small(void) { return 1; }',
      'native/a.c': '#include "a.h"\nint one(void) { return two(); }',
      'native/b.c': '#include "a.h"\nint two(void) { return small(); }',
    };
    expect(findings(cCycleProblems, files)).toEqual([expect.stringMatching(/^native\/b.c:1: /)]);
  });

  test('declarations, comments, strings and static functions of C make no cycle', () => {
    const files = {
      'native/all.h': 'int one(void);\nint two(void);',
      'native/a.c': '#include "all.h"\nstatic int own(void) {}\nint one(void) { return two(); }',
      'native/b.c': '#include "all.h"\n/* one */\nint two(void) { return own("one"); }',
    };
    expect(findings(cCycleProblems, files)).toEqual([]);
  });

  test('two paths to one file are not a cycle', () => {
    const files = {
      'native/a.c': 'int a(void) { return b() + c(); }',
      'native/b.c': 'int b(void) { return d(); }',
      'native/c.c': 'int c(void) { return d(); }',
      'native/d.c': 'int d(void) { return 1; }',
    };
    expect(findings(cCycleProblems, files)).toEqual([]);
  });
});

describe('ports', () => {
  const CORE = 'packages/raft/src/core/a.ts';

  test.each([
    'const now = Date.now();',
    'const x = Math.random();',
    'setTimeout(f, 1);',
    'async function f() {}',
    'function f(): Promise<void> {}',
    'const now = performance.now();',
    'process.exit();',
    'console.log(x);',
    'const text = `at ${new Date()}`;',
    "import { x } from 'node:fs';",
    "import { x } from '../driver/b.js';",
    "import { x } from 'msgpackr';",
  ])('the core may not: %s', (line) => {
    expect(findings(portProblems, { [CORE]: `\n${line}` })).toEqual([
      expect.stringMatching(`^${CORE}:2: the core `),
    ]);
  });

  test('the core may mention a clock in comments, and may have names like those of Node', () => {
    const lines = [
      '// Date, Math.random(), setTimeout and await belong to the driver.',
      "const message = 'no promise, no console';",
      'this.process(event);',
      "import { assert } from '@dle/common';",
      "import { x } from './b.js';",
    ];
    expect(findings(portProblems, { [CORE]: lines.join('\n') })).toEqual([]);
  });

  test.each([
    'const now = Date.now();',
    'const today = new Date();',
    'const x = Math.random();',
    'setTimeout(f, 1);',
    'const id = setInterval(f, 1);',
    'setImmediate(f);',
    'const now = performance.now();',
    "import * as timers from 'node:timers/promises';",
  ])('what runs in a simulator may not: %s', (line) => {
    for (const folder of ['packages/net', 'packages/storage', 'packages/client', 'apps/server']) {
      const file = `${folder}/src/a.ts`;
      expect(findings(portProblems, { [file]: line })).toEqual([
        expect.stringMatching(`^${file}:1: no .* here`),
      ]);
    }
  });

  test('programs, test helpers and the clock itself may use them', () => {
    const line = 'setTimeout(f, Date.now());';
    const files = {
      'packages/client/src/cli/a.ts': line,
      'packages/net/src/testing/a.ts': line,
      'apps/server/src/main.ts': line,
      'packages/common/src/clock.ts': line,
      'packages/net/test/a.test.ts': line,
    };
    expect(findings(portProblems, files)).toEqual([]);
  });

  test('an interval that keeps the process alive is allowed', () => {
    const file = 'packages/net/src/a.ts';
    expect(findings(portProblems, { [file]: 'setInterval(() => {}, NEVER_MS);' })).toEqual([]);
  });
});

describe('text', () => {
  test.each(['TO' + 'DO', 'FIX' + 'ME', 'X' + 'XX'])('%s is found, also in Markdown', (word) => {
    const files = { 'packages/net/src/a.ts': `\n// ${word}: later`, 'docs/b.md': `${word} this` };
    expect(findings(textProblems, files)).toEqual([
      expect.stringMatching(/^docs\/b.md:1: /),
      expect.stringMatching(/^packages\/net\/src\/a.ts:2: /),
    ]);
  });

  test('a path of a URL that is used as the path of a file is found', () => {
    const url = "new URL('a', import.meta.url)";
    const files = { 'a.ts': `fileURLToPath(${url});\nopen(${url}.pathname);\n` };
    expect(findings(textProblems, files)).toEqual([expect.stringMatching(/^a.ts:2: fails in/)]);
  });

  test('a property that is not awaited is found', () => {
    const files = { 'a.test.ts': '  await fc.assert(a);\n  fc.assert(b);\n' };
    expect(findings(textProblems, files)).toEqual([expect.stringMatching(/^a.test.ts:2: .*await/)]);
  });

  test('long lines of code are found, but not in Markdown and data', () => {
    const long = 'x'.repeat(101);
    const files = { 'a.ts': `${'x'.repeat(100)}\n${long}\n`, 'b.md': long, 'c.json': `"${long}"` };
    expect(findings(textProblems, files)).toEqual(['a.ts:2: 101 columns: break the line at 100']);
  });

  test('a file of more than 400 lines gets a warning, and is no problem', () => {
    const files = { 'a.ts': 'x;\n'.repeat(400), 'b.ts': 'x;\n'.repeat(401) };
    expect(findings(longFiles, files)).toEqual([expect.stringMatching(/^b.ts:401: 401 lines/)]);
    expect(findings(textProblems, files)).toEqual([]);
  });

  test('a spread that only saves lines is found', () => {
    const files = { 'a.ts': 'f({\n  ...{ a, b },\n  ...(c && { c }),\n  ...d,\n});' };
    expect(findings(textProblems, files)).toEqual([expect.stringMatching(/^a.ts:2: this spread/)]);
  });

  test('names of files and folders that are not in kebab-case are found', () => {
    const good = ['scripts/run_cluster.sh', 'README.md', 'src/a-b.test.ts', 'src/crc32.ts'];
    const bad = ['src/KeyIndex.ts', 'src/keyIndex.ts', 'src/key_index.ts', 'src/KeyIndex/a.ts'];
    const files = Object.fromEntries([...good, ...bad].map((path) => [path, '']));
    const found = findings(textProblems, files).map((problem) => problem.split(':')[0]);
    expect(found.toSorted()).toEqual(bad.toSorted());
  });

  test('generated files and data of a cluster are not checked', () => {
    const text = 'x'.repeat(200);
    const files = {
      'node_modules/a.ts': text,
      'p/dist/a.ts': text,
      'data/a.ts': text,
      '.x/a.ts': text,
    };
    expect(findings(textProblems, files)).toEqual([]);
  });
});

describe('packages', () => {
  const GOOD = {
    'packages/a/package.json': manifest('@dle/a'),
    'packages/a/README.md': '# a',
    'packages/b/package.json': manifest('@dle/b'),
    'packages/b/README.md': '# b',
  };

  test('a complete package is accepted', () => {
    expect(findings(packageProblems, GOOD)).toEqual([]);
  });

  test.each(['description', 'license', 'type', 'engines', 'exports', 'files'])('no %s', (field) => {
    const files = {
      ...GOOD,
      'packages/b/package.json': manifest('@dle/b', { [field]: undefined }),
    };
    expect(findings(packageProblems, files)).toEqual([
      `packages/b/package.json:1: no "${field}": add it, as in the other packages`,
    ]);
  });

  test('exports without types', () => {
    const exports = { '.': { default: './dist/index.js' } };
    const files = { ...GOOD, 'packages/b/package.json': manifest('@dle/b', { exports }) };
    expect(findings(packageProblems, files)).toEqual([expect.stringContaining('without "types"')]);
  });

  test('no README', () => {
    const { 'packages/b/README.md': _, ...files } = GOOD;
    expect(findings(packageProblems, files)).toEqual([expect.stringContaining('no README.md')]);
  });

  test('the package at the top without what the packages depend on', () => {
    const dependencies = { '@dle/a': 'workspace:*', yargs: '18.2.0' };
    const files = {
      ...GOOD,
      'packages/b/package.json': manifest('@dle/b', { dependencies }),
      'package.json': { name: 'dle', dependencies: { pino: '1.0.0' } },
    };
    expect(findings(packageProblems, files)).toEqual([
      'package.json:1: yargs is missing here, but 18.2.0 in the packages',
      'package.json:1: pino is 1.0.0 here, but missing in the packages',
    ]);
  });

  test('an error code without a heading in the page about errors', () => {
    const files = {
      ...GOOD,
      'docs/errors.md': '# Errors\n\n## DLE_LOCKED\n\nNot DLE_CORRUPT.\n',
      'packages/common/src/errors.ts': "type Code =\n  | 'DLE_LOCKED'\n  | 'DLE_CORRUPT';",
    };
    expect(findings(packageProblems, files)).toEqual([
      expect.stringMatching(/^packages\/common\/src\/errors.ts:3: DLE_CORRUPT has no heading/),
    ]);
  });
});

describe('links of the docs', () => {
  const files = {
    'package.json': { name: 'dle', files: ['docs', 'packages/*/*.md'] },
    'README.md': '',
    'docs/a.md': '# A\n\n## How it `works`, in short\n\n```sh\n# not a heading\n```\n',
    'packages/a/package.json': manifest('@dle/a'),
    'packages/a/README.md': '',
    'scripts/b.md': '',
  };

  test.each([
    ['README.md', '[a](docs/a.md#how-it-works-in-short) [b](https://example.org/x)'],
    ['README.md', '[a](packages/a/README.md) `[b](c.md)`'],
    ['scripts/b.md', '[a](../README.md)'],
  ])('in %s may be: %s', (path, text) => {
    expect(findings(linkProblems, { ...files, [path]: text })).toEqual([]);
  });

  test.each([
    ['README.md', '[a](docs/gone.md)', 'docs/gone.md leads nowhere: there is no docs/gone.md'],
    [
      'README.md',
      '[a](docs/a.md#not-a-heading)',
      'docs/a.md#not-a-heading: there is no such heading',
    ],
    [
      'README.md',
      '[a](scripts/b.md)',
      'scripts/b.md is not in the package dle: its users cannot follow the link',
    ],
    [
      'packages/a/README.md',
      '[a](../../README.md)',
      '../../README.md is not in the package packages/a: its users cannot follow the link',
    ],
  ])('in %s may not be: %s', (path, text, message) => {
    expect(findings(linkProblems, { ...files, [path]: text })).toEqual([`${path}:1: ${message}`]);
  });
});

describe('the README at the top', () => {
  /** What the rule says of a README with this one line of shell. */
  function problemsOf(line: string) {
    const root = makeFolder({
      'README.md': `# x\n\`\`\`sh\n${line}\n\`\`\`\n`,
      'package.json': { scripts: { bench: 'x' }, devDependencies: { turbo: '1' } },
      'packages/a/package.json': manifest('@dle/a', { bin: { dle: 'bin/dle.js' } }),
      'scripts/a.sh': '',
      'scripts/b.sh': '',
    });
    chmodSync(join(root, 'scripts/a.sh'), 0o755);
    return [...readmeProblems(readTree(root))].map(({ line, message }) => `${line}: ${message}`);
  }

  test.each([
    './scripts/a.sh --help   # a comment',
    'npx dle put a b',
    '$ npx turbo run test',
    'pnpm bench --ops 1',
    'npx --yes pnpm@10.34.8 bench --ops 1',
    'DLE_NATIVE=0 npx dle get a',
    'node scripts/a.sh',
    'git clone x && cd x',
    '# nothing but a comment',
  ])('may say: %s', (line) => {
    expect(problemsOf(line)).toEqual([]);
  });

  test.each([
    ['./scripts/gone.sh', '3: there is no program ./scripts/gone.sh'],
    ['./scripts/b.sh', '3: there is no program ./scripts/b.sh'],
    ['npx dlee put', '3: no package here has a program dlee'],
    ['pnpm gone', '3: package.json has no script gone'],
    ['npx --yes pnpm@10.34.8 gone', '3: package.json has no script gone'],
    ['node scripts/gone.mjs', '3: there is no file scripts/gone.mjs'],
    ['dle put a b', expect.stringMatching(/^3: dle is not known/)],
  ])('may not say: %s', (line, expected) => {
    expect(problemsOf(line)).toEqual([expected]);
  });

  test('code in other languages is not checked', () => {
    const files = { 'README.md': '```ts\ngone();\n```\nand `gone`', 'package.json': {} };
    expect(findings(readmeProblems, files)).toEqual([]);
  });
});
