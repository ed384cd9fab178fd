import { describe, expect, test } from 'vitest';
import { ConfetdError } from '../../../src/lib/index.ts';
import { functions } from '../../../src/templates/functions/registry.ts';
import { renderWithLookups } from '../../../src/templates/render-with-lookups.ts';
import { nodeResolver } from '../../../src/templates/resolver.ts';
import { ManualClock } from '../../support/clocks.ts';
import * as go from './engines/gotemplate/support.ts';
import * as handlebars from './support.ts';

const keys = { '/s': 'hunter2', '/json': '{"hunter2":1}', '/dir/hunter2/a': '1' };

async function errorOf(render: typeof go.render, source: string): Promise<ConfetdError | undefined> {
  const result = await render(source, { keys }).catch((error: unknown) => error);
  return result instanceof ConfetdError ? result : undefined;
}

describe.each([
  ['Handlebars', handlebars.render],
  ['Go', go.render],
])('the summary of an error in %s', (_, render) => {
  test.each(['required "set URL" ""', 'fail "set URL"', 'mustEnv "URL"', 'getv "/URL"'])(
    'is the whole message of %s',
    async (call) => {
      const error = await errorOf(render, `{{${call}}}`);
      expect(error?.summary).toContain('URL');
      expect(error?.summary).toBe(error?.message);
    },
  );

  test('keeps the words around a value', async () => {
    expect((await errorOf(render, '{{atoi (getv "/s")}}'))?.summary).toContain('parsing …: invalid syntax');
  });

  test('has no computed argument of any function', async () => {
    const secret = '(toUpper (getv "/s"))';
    let quoting = 0;
    for (const name of functions.keys())
      for (const args of [secret, `${secret} ""`, `"/s" ${secret}`, `${secret} ${secret} 1`]) {
        const error = await errorOf(render, `{{${name} ${args}}}`);
        if (error?.message.includes('HUNTER2')) quoting++;
        expect(error?.summary ?? '').not.toMatch(/hunter2/i);
      }
    expect(quoting).toBeGreaterThan(20);
  });
});

test.each([
  '{{lookup this s}}',
  '{{#with (lookup this.dir s)}}{{b}}{{/with}}',
  '{{#with (fromJson this.json)}}{{b}}{{/with}}',
])('a name that comes from a value is not in the summary of %s', async (source) => {
  const error = await errorOf(handlebars.render, source);
  expect(error?.message).toContain('hunter2');
  expect(error?.summary).not.toContain('hunter2');
});

test("a warning suggests a field of a value only if the file isn't sensitive", async () => {
  const template = await go.compile('{{(json (getv "/json")).hunter}}');
  const warnings = (isSensitive: boolean) =>
    JSON.stringify(template.render({ ...handlebars.renderContext({ keys }), isSensitive }).mistakes);
  expect(warnings(false)).toContain('hunter2');
  expect(warnings(true)).not.toContain('hunter2');
});

test.each([
  ['Handlebars', handlebars.compile],
  ['Go', go.compile],
])(
  "the summary in %s has the reason why a file can't be read, but not its computed path",
  async (_, compile) => {
    const template = await compile('{{file (getv "/s")}}');
    const context = handlebars.renderContext({ keys: { '/s': '/missing/hunter2' } });
    const options = { timeoutMs: 5000, clock: new ManualClock() };
    const error = await renderWithLookups(template, context, nodeResolver, options).catch((thrown) => thrown);
    expect(error.message).toContain('/missing/hunter2');
    expect(error.summary).toContain('no such file or directory');
    expect(error.summary).not.toContain('hunter2');
  },
);
