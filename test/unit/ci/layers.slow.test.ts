import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { directoryWith, removeScratch } from '../../support/daemon.ts';

const RULES = `
layers:
  ./:
    - main/
    - server/ render/
    - store/
    - proto/
    - lib/
only:
  server/: store/
  server/grpc/: proto/
pure: [store/]
exceptions:
  public: [proto/generated/]
  direct: [lib/]
`;

/** Sources that follow the rules, and use each exception. */
const SOURCES = {
  'layers.yaml': RULES,
  'main/a/a.ts': "import '../b/b.ts'; import '../../server/index.ts'; import 'node:fs';",
  'main/b/b.ts': '',
  'server/index.ts': "import '../store/index.ts'; import './grpc/call.ts';",
  'server/grpc/call.ts': "import '../../proto/generated/rpc.ts'; import '../../lib/index.ts';",
  'render/index.ts': '',
  'store/index.ts': '',
  'store/keys.ts': '',
  'proto/index.ts': '',
  'proto/generated/rpc.ts': '',
  'lib/index.ts': "import './text/quote.ts';",
  'lib/text/index.ts': '',
  'lib/text/quote.ts': '',
};

afterEach(removeScratch);

/** The problems that the checker finds after these files have been added to SOURCES. */
function problemsWith(files: Readonly<Record<string, string>>): readonly string[] {
  const sources = Object.entries({ ...SOURCES, ...files }).map(([path, text]) => [`src/${path}`, text]);
  const { status, stderr } = spawnSync(process.execPath, [resolve('.ci/layers.ts')], {
    cwd: directoryWith(Object.fromEntries(sources)),
    encoding: 'utf8',
  });
  const problems = stderr.split('\n').filter((line) => line.startsWith('src/'));
  expect(status, stderr).toBe(problems.length === 0 ? 0 : 1);
  return problems;
}

test('accepts sources that follow the rules', () => {
  expect(problemsWith({})).toEqual([]);
});

test('finds every form of import, and names its line', () => {
  const lines = [
    "import { a } from '../render/index.ts';",
    "import type { B } from '../render/index.ts';",
    "export { c } from '../render/index.ts';",
    "export * from '../render/index.ts';",
    "const load = () => import('../render/index.ts');",
  ];
  expect(problemsWith({ 'store/page.tsx': lines.join('\n') })).toEqual(
    lines.map(
      (_, index) =>
        `src/store/page.tsx:${index + 1}: '../render/index.ts': store/ may import only from the layers below it, and render/ is above it`,
    ),
  );
});

test.each([
  [
    'render/x.ts',
    '../server/index.ts',
    'render/ may import only from the layers below it, and server/ is beside it',
  ],
  ['server/http/x.ts', '../../proto/index.ts', 'server/ may import only these modules: store/ lib/'],
  ['server/grpc/x.ts', '../../store/index.ts', 'server/grpc/ may import only these modules: proto/ lib/'],
  ['store/x.ts', 'node:fs', 'store/ is pure: pass in what it needs'],
  ['render/x.ts', '../store/keys.ts', 'store/ is a module: import from its index.ts'],
  ['store/x.ts', './index.ts', 'within store/, import the file itself instead of an index.ts'],
  ['lib/x.ts', './text/index.ts', 'within lib/, import the file itself instead of an index.ts'],
  ['main/x.ts', '../../test/x.ts', 'this is no TypeScript file in src/'],
])('refuses that %s imports %s', (file, specifier, reason) => {
  expect(problemsWith({ [file]: `import '${specifier}';` })).toEqual([
    `src/${file}:1: '${specifier}': ${reason}`,
  ]);
});

test('refuses an import inside a type', () => {
  expect(problemsWith({ 'store/x.ts': "type Keys = typeof import('./keys.ts');" })).toEqual([
    "src/store/x.ts:1: './keys.ts': use `import type`, so that a cycle through this import is found",
  ]);
});

test('refuses a circle of directories that have no list, even if their files form none', () => {
  const problems = problemsWith({
    'render/a/first.ts': "import '../b/b.ts';",
    'render/b/b.ts': "import '../c/c.ts';",
    'render/c/c.ts': "import '../a/last.ts';",
    'render/a/last.ts': '',
  });
  expect(problems).toHaveLength(3);
  expect(problems[0]).toBe(
    "src/render/a/first.ts:1: '../b/b.ts': directories import each other in a circle: render/a/ → render/b/ → render/c/ → render/a/",
  );
});

test('refuses lists that differ from the sources', () => {
  const rules = RULES.replace('- lib/', '- lib/ gone/ lib/').replace('server/grpc/:', 'server/grcp/:');
  expect(problemsWith({ 'layers.yaml': rules, 'new/x.ts': '', 'server/grpc/call.ts': '' })).toEqual([
    'src/layers.yaml: new/ has no layer: add it to the list of ./, above all that it imports',
    'src/layers.yaml: lib/ is listed twice: remove one entry',
    "src/layers.yaml: gone/ doesn't exist: correct the entry, or remove it",
    "src/layers.yaml: server/grcp/ doesn't exist: correct the entry, or remove it",
  ]);
});
