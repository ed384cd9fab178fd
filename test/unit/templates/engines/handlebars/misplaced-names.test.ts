import { expect, test } from 'vitest';
import { compile, compileError, renderContext } from '../../support.ts';

const setup = {
  keys: {
    '/app/maxconn': '50',
    '/port': '80',
    '/tls/cert': 'all.pem',
    '/web/a': '10.0.0.1:80',
    '/sites/a/name': 'a',
    '/sites/b/tls/key': 'b.key',
    '/mixed/a': 'a',
    '/mixed/b/port': '81',
  },
  files: { 'p.hbs': '{{default 1 app.maxconn}}' },
};

async function mistakesOf(source: string): Promise<readonly string[] | undefined> {
  return (await compile(source, setup)).render(renderContext(setup)).mistakes;
}

test.each([
  ['{{default app.maxconn 1000}}', 'write (default 1000 app.maxconn)'],
  ['{{ifAbsent app.maxconn 0}}', 'write (ifAbsent 0 app.maxconn)'],
  ['{{required port "set it"}}', 'write (required "set it" port)'],
  ['{{coalesce 80 port}}', 'write (coalesce port 80)'],
  ['{{or "80" port}}', 'write (or port "80")'],
  ['{{ternary port "a" "b"}}', 'write (ternary "a" "b" port)'],
  ['{{getenv "$PORT" "80"}}', 'name of a variable'],
  ['{{#unless @last}},{{/unless}}', 'only inside {{#each}}'],
  ['{{#with (gets "/web/*")}}{{default 1 value}}{{/with}}', 'a list has no field value'],
])('%s is an error without any keys', async (source, advice) => {
  expect(await compileError(source)).toContain(advice);
});

test.each([
  ['{{#each web}}{{default 1000 app.maxconn}}{{/each}}', 'write @root.app.maxconn'],
  ['{{#each web}}{{#if lb.maintenance}}{{/if}}{{/each}}', 'write @root.lb.maintenance'],
  ['{{#each web}}{{ifAbsent 1 port}}{{/each}}', 'write @root.port'],
  ['{{#each sites}}{{default 80 port}}{{/each}}', 'write @root.port'],
  ['{{#each sites}}{{> p}}{{/each}}', 'write @root.app.maxconn'],
  ['{{#with tls}}{{#each sites.a}}{{else}}{{/each}}{{/with}}', 'write @root.sites.a'],
  ['{{#with app}}{{#each ../web}}{{default 1 maxconn}}{{/each}}{{/with}}', 'write ../maxconn'],
  [
    '{{#each sites}}{{#each ../web}}{{default 1 ../app.maxconn}}{{/each}}{{/each}}',
    'write @root.app.maxconn',
  ],
])('%s causes one warning', async (source, advice) => {
  expect(await mistakesOf(source)).toEqual([expect.stringContaining(advice)]);
});

test.each([
  '{{default port ""}}{{default port app.maxconn}}{{coalesce port 80}}{{default 1 app.none}}',
  '{{port}}{{#each sites}}{{default 80 port}}{{#if tls}}{{/if}}{{default 1 log.level}}{{/each}}',
  '{{#each sites}}{{default "" tls.cert}}{{/each}}',
  '{{#each sites}}{{default @root.app.maxconn app.maxconn}}{{/each}}',
  '{{#each sites as |site|}}{{default 1 this.app.maxconn}}{{default 1 site.app.maxconn}}{{/each}}',
  '{{#each mixed}}{{default 80 port}}{{/each}}',
  '{{#each web}}{{default 1 weight}}{{default 1 ../app.none}}{{/each}}',
  '{{#each web}}{{#with @root.app}}{{@index}}{{/with}}{{/each}}',
])('%s is correct', async (source) => {
  expect(await mistakesOf(source)).toBeUndefined();
});
