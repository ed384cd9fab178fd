// Writes the generated pages, and the generated parts of other files: `npm run docs`.
// With --check, it changes nothing, and fails if a file isn't up to date.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { benchmarksChart, benchmarksPage } from './benchmarks/page.ts';
import { withFigures } from './benchmarks/readme.ts';
import { referencePage } from './conf.d/page.ts';
import { functionsPage } from './functions.ts';
import { confetctlManual } from './manuals/confetctl.ts';
import { confetdManual } from './manuals/confetd.ts';
import { toMarkdown } from './manuals/markdown.ts';
import { metricsPage } from './metrics.ts';
import { withGrades, withKinds, withOutcomes } from './reasons.ts';
import { withServices } from './services.ts';
import { TRIED_RECIPES, withTestedVersions, withTrials } from './trials.ts';

/** Returns the new text of a file, given the current one. */
type Generate = (current: string) => string | Promise<string>;

const FILES: Readonly<Record<string, Generate>> = {
  'docs/benchmarks.md': () => benchmarksPage(),
  'docs/images/benchmarks.svg': () => benchmarksChart(),
  'docs/reference/conf.d.md': () => referencePage(),
  'docs/reference/confetd.md': async () =>
    toMarkdown(
      await confetdManual('markdown'),
      'docs/generator/manuals/confetd.ts',
      'This page lists the commands and flags of the daemon. Each flag is shown with its default. Other pages describe [the resources in conf.d](conf.d.md), [the backends](backends.md) that keys can come from, [the paths](../how-to/install.md#the-debian-package), [the exit codes](states.md#confetd), and the differences from [etcd](compatibility/etcd.md) and [confd](compatibility/confd.md).',
    ),
  'docs/reference/confetctl.md': async () =>
    toMarkdown(
      await confetctlManual(),
      'docs/generator/manuals/confetctl.ts',
      'confetctl reads and changes the keys of confetd or etcd, and shows the state of the files that are rendered from them. This page lists its commands, and each flag with its default. Other pages explain [files of keys and list syncs](key-files.md), the [exit codes](states.md#confetctl) and the [differences from etcdctl](compatibility/etcd.md#etcdctl).',
    ),
  'docs/reference/functions.md': functionsPage,
  'docs/reference/metrics.md': metricsPage,
  'docs/reference/services.md': withServices,
  'docs/reference/states.md': (page) => withKinds(withGrades(page)),
  'docs/reference/waits.md': withOutcomes,
  'README.md': withFigures,
  'README.zh-CN.md': withFigures,
  'test/e2e/recipes/trials/README.md': withTrials,
  ...Object.fromEntries(
    TRIED_RECIPES.map((name) => [
      `src/assets/recipes/${name}.toml`,
      (text: string) => withTestedVersions(name, text),
    ]),
  ),
};

const { check } = parseArgs({ options: { check: { type: 'boolean' } } }).values;

for (const [path, generate] of Object.entries(FILES)) {
  try {
    const current = existsSync(path) ? readFileSync(path, 'utf8') : '';
    const text = await generate(current);
    if (text === current) continue;
    if (check === true) {
      console.error(`${path} isn't up to date: run npm run docs`);
      process.exitCode = 1;
    } else {
      writeFileSync(path, text);
      console.log(`wrote ${path}`);
    }
  } catch (error) {
    console.error(`${path} can't be generated:`, error);
    process.exitCode = 1;
  }
}
