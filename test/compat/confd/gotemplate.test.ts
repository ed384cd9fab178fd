import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { silentLog } from '../../../src/lib/io/log.js';
import { NodeClock } from '../../../src/lib/node/clock.js';
import { renderPorts } from '../../../src/main/adapters/render-ports.js';
import { GoTemplateEngine } from '../../../src/render/template/engines/gotemplate/engine.js';
import { HandlebarsEngine } from '../../../src/render/template/engines/handlebars/engine.js';
import type { RenderSetup } from '../../unit/render/template/support.js';
import { answers, type Outcome, outcome } from './outcome.js';

const fixture = (name: string): string => readFileSync(`test/support/fixtures/gotemplate/${name}`, 'utf8');
const lines = <T>(text: string): T[] =>
  text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as T);

/** Nested maps as keys, as confd's file backend has them. */
function flatten(value: unknown, prefix = ''): Record<string, string> {
  if (typeof value !== 'object' || value === null) return { [prefix]: String(value) };
  return Object.assign({}, ...Object.entries(value).map(([key, item]) => flatten(item, `${prefix}/${key}`)));
}

interface Golden extends Outcome {
  readonly tmpl: string;
}

describe('what confd rendered', () => {
  const keys = flatten(parse(fixture('confd-data.yaml')));
  const setup: RenderSetup = { keys, env: { GOLD_X: 'gx', GOLD_EMPTY: '' }, lookupCache: answers() };

  test.each(lines<Golden>(fixture('confd.jsonl')).map((golden) => [golden.tmpl, golden] as const))(
    '%s',
    async (tmpl, { out, err }) => {
      const file = '/confdir/templates/g.tmpl';
      expect(await outcome(tmpl, setup, file)).toEqual({
        out,
        err: err?.replace('{confdir}', '/confdir') ?? null,
      });
    },
  );

  test("the tutorial's nginx example", async () => {
    const docker = {
      '/docker/node/n01': '192.168.100.111',
      '/docker/node/n02': '192.168.100.112',
      '/docker/node/n03': '192.168.100.113',
      '/docker/service/s01': '1005',
      '/docker/service/s02': '1007',
    };
    const { out } = await outcome(
      fixture('tutorial-nginx.tmpl'),
      { keys: docker, prefix: '/docker', subtrees: ['/docker/node', '/docker/service'] },
      '/confdir/templates/nginx.tmpl',
    );
    expect(out).toBe(fixture('tutorial-nginx.conf'));
    expect(Buffer.byteLength(out ?? '')).toBe(881);
  });
});

test('the program reads .tmpl files as Go templates, and whatever confd’s users have named otherwise', async () => {
  const ports = renderPorts(new NodeClock(), silentLog);
  for (const extension of ['.tmpl', '.cfg', '.conf', ''])
    expect(await ports.engine(extension)).toBeInstanceOf(GoTemplateEngine);
  expect(await ports.engine('.hbs')).toBeInstanceOf(HandlebarsEngine);
  expect(await ports.engine('.handlebars')).toBeUndefined();
});

describe("what Go's text/template rendered", () => {
  const { keys, env } = JSON.parse(fixture('generator/data.json')) as Required<
    Pick<RenderSetup, 'keys' | 'env'>
  >;
  const setup: RenderSetup = { keys, env, lookupCache: answers() };
  /** A cause of confd's own: it says which file it could not read. */
  const ours = ({ out, err }: Outcome): Outcome => ({
    // What is no UTF-8 is U+FFFD in the file, as it is in the corpus.
    out: out === null ? null : Buffer.from(out).toString(),
    err: err?.replace('Unable to process template x.tmpl, ', '') ?? null,
  });
  const other = process.env.GOTEMPLATE_CORPUS;
  const cases = lines<Golden>(
    other === undefined ? fixture('corpus.jsonl') : readFileSync(other, 'utf8'),
    // The corpus is of Go 1.19. Since Go 1.24, `range 3` counts.
  ).filter(({ err }) => !/range can't iterate over -?\d+$/.test(err ?? ''));

  test('the corpus is no empty one', () => {
    expect(cases.length).toBeGreaterThan(2000);
    expect(cases.filter(({ err }) => err !== null).length).toBeGreaterThan(500);
  });

  test('byte for byte, errors too', async () => {
    const different: unknown[] = [];
    for (const { tmpl, out, err } of cases) {
      const got = ours(await outcome(tmpl, setup, 'x.tmpl'));
      if (got.out !== out || got.err !== err)
        different.push({ tmpl, go: out ?? err, ours: got.out ?? got.err });
    }
    expect(different).toEqual([]);
  });
});
