import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { BundledFile } from '../../support/bundle.js';
import { Daemon, scratch, writeFiles } from '../../support/daemon.js';
import { NPM_CONFETD } from '../../support/programs.js';

const page = readFileSync('docs/ARCHITECTURE.md', 'utf8');

/** The parts of a V8 coverage report that are read here. */
interface Coverage {
  readonly result: readonly {
    readonly url: string;
    readonly functions: readonly {
      readonly functionName: string;
      readonly ranges: readonly { readonly startOffset: number; readonly count: number }[];
    }[];
  }[];
}

/** Files and directories of src/ that a part of the page names. */
function pathsIn(text: string): readonly string[] {
  return [...text.matchAll(/`((?:[\w-]+\/)+(?:[\w-]+\.ts)?)`/g)].map(([, path = '']) => path);
}

test('every file and directory that ARCHITECTURE.md names is there', () => {
  const known = readdirSync('src', { recursive: true }).map(String);
  const missing = pathsIn(page).filter(
    (path) =>
      !known.some((file) => file === path || `${file}/`.endsWith(path)) &&
      !['src/', 'decisions/'].includes(path),
  );
  expect(missing).toEqual([]);
});

test('a put runs through every module that ARCHITECTURE.md names on its way', async () => {
  const [, section = ''] = /^## Follow a put\n([\s\S]*?)^## /m.exec(page) ?? [];
  const paths = pathsIn(section);
  expect(paths.length).toBeGreaterThan(10);

  const root = scratch();
  const coverage = join(root, 'coverage');
  mkdirSync(coverage);
  writeFiles(root, {
    'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a.conf"\nkeys = ["/a"]\n',
    'templates/a.tmpl': '{{getv "/a" ""}}',
  });
  const daemon = await Daemon.start({
    // The executable has no source maps.
    program: NPM_CONFETD,
    cwd: root,
    args: ['--confdir', root],
    // V8 doesn't count the calls of all functions whose code was kept from an earlier run.
    env: { NODE_V8_COVERAGE: coverage, NODE_DISABLE_COMPILE_CACHE: '1' },
  });
  const put = await daemon.confetctl('put', '--wait', '/a', 'rendered');
  expect(put).toMatchObject({ code: 0 });
  await daemon.stop();
  expect(readFileSync(join(root, 'a.conf'), 'utf8')).toBe('rendered');

  const dist = pathToFileURL(join(process.cwd(), 'dist/')).href;
  const ran = new Set<string>();
  for (const name of readdirSync(coverage)) {
    const { result } = JSON.parse(readFileSync(join(coverage, name), 'utf8')) as Coverage;
    for (const { url, functions } of result) {
      if (!url.startsWith(dist)) continue;
      const file = new BundledFile(fileURLToPath(url));
      for (const { functionName, ranges } of functions) {
        const [whole] = ranges;
        // The function without a name is the module itself, which runs when it is imported.
        if (functionName === '' || whole === undefined || whole.count === 0) continue;
        const module = file.moduleAt(whole.startOffset);
        if (module !== undefined) ran.add(module);
      }
    }
  }
  const missed = paths.filter((path) => ![...ran].some((file) => file.startsWith(path)));
  expect(missed).toEqual([]);
});
