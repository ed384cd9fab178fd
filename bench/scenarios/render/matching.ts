import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Mirror } from '../../../src/backends/mirror.ts';
import { NodeDisk } from '../../../src/lib/fs/disk.ts';
import { MirrorView } from '../../../src/render/desired/keys/view.ts';
import { GoTemplateEngine } from '../../../src/templates/engines/gotemplate/engine.ts';
import { HandlebarsEngine } from '../../../src/templates/engines/handlebars/engine.ts';
import type { Template } from '../../../src/templates/types.ts';
import { makeDirectory, removeDirectory } from '../../cleanup.ts';
import { median } from '../../report.ts';
import type { Bench } from '../../runner.ts';

const MATCHING = 100;
const FEW = 10_000;
const MANY = 10 * FEW;
const RENDERS_PER_BATCH = 50;
const BATCHES = 60;
const GLOB = '/svc/x/*';

const TEMPLATES = {
  tmpl: `{{range getvs "${GLOB}"}}{{.}}\n{{end}}`,
  hbs: `{{#each (getvs "${GLOB}") as |value|}}\n{{value}}\n{{/each}}\n`,
} as const;

/**
 * `getvs` of 100 keys among ten thousand others, and among ten times as many. Batches of renders alternate between the
 * two.
 */
export async function matching(bench: Bench): Promise<void> {
  const few = createMirror(FEW);
  const many = createMirror(MANY);
  const directory = await makeDirectory('matching');
  try {
    const disk = new NodeDisk();
    for (const engine of [new GoTemplateEngine(disk), new HandlebarsEngine(disk)]) {
      const language = engine.extension === '.tmpl' ? 'tmpl' : 'hbs';
      const path = join(directory, `matching.${language}`);
      await writeFile(path, TEMPLATES[language]);
      const template = await engine.compile(path, directory);
      const times: { few: number[]; many: number[] } = { few: [], many: [] };
      const batches = bench.quick ? BATCHES / 6 : BATCHES;
      for (let batch = 0; batch < batches; batch++) {
        const [first, second] = batch % 2 === 0 ? (['few', 'many'] as const) : (['many', 'few'] as const);
        for (const which of [first, second]) {
          const took = timeBatch(template, which === 'few' ? few : many);
          // The first third is for warming up the JIT compiler.
          if (batch >= batches / 3) times[which].push(took);
        }
      }
      const among = (count: number) =>
        `getvs of ${MATCHING} keys among ${count.toLocaleString('en')} others, .${language}`;
      const add = (name: string, unit: string, value: number) =>
        bench.report.add({ name, unit, better: 'lower' }, 'confetd', value);
      add(among(FEW), 'µs', median(times.few));
      add(among(MANY), 'µs', median(times.many));
      add(`${among(MANY)}, of ${FEW.toLocaleString('en')}`, '×', median(times.many) / median(times.few));
    }
  } finally {
    await removeDirectory(directory);
  }
}

function createMirror(others: number): Mirror {
  const pair = (key: string) => ({ key, value: `value of ${key}`, modRevision: 2 });
  const pairs = Array.from({ length: MATCHING }, (_, index) => pair(`/svc/x/${index}`));
  for (let index = 0; index < others; index++) pairs.push(pair(`/svc/y${index % 100}/${index}`));
  return new Mirror({ origin: 'bench', revision: 2, pairs });
}

/** Returns microseconds per render. */
function timeBatch(template: Template, mirror: Mirror): number {
  const began = performance.now();
  for (let render = 0; render < RENDERS_PER_BATCH; render++) {
    const { text } = template.render({
      keys: new MirrorView(mirror, { prefix: '', subtrees: [''] }),
      env: {},
      src: 'matching',
      dest: 'matching',
      nowMs: 0,
      deadlineMs: Number.POSITIVE_INFINITY,
      maxBytes: 1_000_000,
      monotonicMs: () => performance.now(),
    });
    if (text.length < MATCHING) throw new Error(`the output has only ${text.length} characters`);
  }
  return ((performance.now() - began) * 1000) / RENDERS_PER_BATCH;
}
