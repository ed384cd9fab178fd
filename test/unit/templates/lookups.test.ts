import { describe, expect, test } from 'vitest';
import type { Clock } from '../../../src/lib/io/clock.ts';
import {
  type Lookup,
  LookupCache,
  type LookupResults,
  MissingLookups,
  type Resolver,
} from '../../../src/templates/lookups.ts';
import { plain } from '../../../src/templates/phrase.ts';
import { renderWithLookups } from '../../../src/templates/render-with-lookups.ts';
import type { Template } from '../../../src/templates/types.ts';
import { ManualClock } from '../../support/clocks.ts';
import { callWith, contextFor } from './functions/support.ts';
import { compile, render, renderContext } from './support.ts';

class FakeResolver implements Resolver {
  readonly requests: Lookup[] = [];
  readonly #results: Readonly<Record<string, unknown>>;
  constructor(results: Readonly<Record<string, unknown>>) {
    this.#results = results;
  }
  async resolve<T extends Lookup['type']>(lookup: Lookup & { type: T }): Promise<LookupResults[T]> {
    this.requests.push(lookup);
    const name =
      'host' in lookup
        ? lookup.host
        : 'name' in lookup
          ? lookup.name
          : 'path' in lookup
            ? lookup.path
            : lookup.type;
    const result = this.#results[name];
    if (result instanceof Error) throw result;
    return result as LookupResults[T];
  }
}

const options = (clock = new ManualClock()): { timeoutMs: number; clock: Clock } => ({
  timeoutMs: 100,
  clock,
});

describe('renderWithLookups', () => {
  test('performs the lookups that a template requests, and renders again', async () => {
    const template = await compile(
      '{{#each (lookupIP "db")}}{{this}} {{/each}}{{hostname}} {{len (lookupIPV6 "db")}}',
    );
    const resolver = new FakeResolver({ db: ['10.0.0.2', '::1', '10.0.0.1'], hostname: 'h' });
    const clock = new ManualClock();
    const lookups = new Set<string>();
    const context = {
      ...renderContext({}),
      onLookup: (lookup: Lookup) => void lookups.add(JSON.stringify(lookup)),
    };
    expect((await renderWithLookups(template, context, resolver, options(clock))).text).toBe(
      '10.0.0.1 10.0.0.2 ::1 h 1',
    );
    expect([...lookups]).toEqual([
      '{"type":"address","host":"db"}',
      '{"type":"hostname"}',
      '{"type":"address","host":"db","family":6}',
    ]);
    expect(resolver.requests).toHaveLength(3);
    expect(clock.timers).toBe(0);
  });

  test('any number of independent lookups needs only one more run', async () => {
    const template = await compile(
      '{{#each (seq 1 100) as |i|}}{{join (lookupIP (printf "h%d" i)) ","}};{{/each}}',
    );
    const results = Object.fromEntries(
      Array.from({ length: 100 }, (_, i) => [`h${i + 1}`, [`10.0.0.${i + 1}`]]),
    );
    let runs = 0;
    const counted: Template = {
      files: template.files,
      render: (context) => {
        runs++;
        return template.render(context);
      },
    };
    const { text } = await renderWithLookups(
      counted,
      renderContext({}),
      new FakeResolver(results),
      options(),
    );
    expect(text.split(';')).toHaveLength(101);
    expect(runs).toBe(2);
  });

  test('an error caused by a placeholder result is ignored', async () => {
    const template = await compile('{{index (lookupIP "db") 0}}');
    const { text } = await renderWithLookups(
      template,
      renderContext({}),
      new FakeResolver({ db: ['10.0.0.1'] }),
      options(),
    );
    expect(text).toBe('10.0.0.1');
  });

  test('lookups may depend on one another, for up to 8 runs', async () => {
    const chain = (length: number): string =>
      Array.from({ length }).reduce<string>((inner) => `(index (lookupIP ${inner}) 0)`, '"h"');
    const next = new Proxy({}, { get: (_, name) => [`${String(name)}x`] });
    const template = await compile(`{{print ${chain(7)}}}`);
    expect(
      (await renderWithLookups(template, renderContext({}), new FakeResolver(next), options())).text,
    ).toBe('hxxxxxxx');
    const deeper = await compile(`{{print ${chain(8)}}}`);
    await expect(
      renderWithLookups(deeper, renderContext({}), new FakeResolver(next), options()),
    ).rejects.toThrow(/after 8 runs/);
  });

  test('a lookup that failed is an error with its position; a name without addresses is an empty list', async () => {
    const template = await compile('x\n{{#lookupIP "db"}}{{this}}{{else}}none{{/lookupIP}}');
    await expect(
      renderWithLookups(
        template,
        renderContext({}),
        new FakeResolver({ db: new Error('SERVFAIL') }),
        options(),
      ),
    ).rejects.toMatchObject({
      code: 'template',
      message: 't.hbs:2:4: lookupIP: the addresses of db: SERVFAIL',
    });
    expect(
      (await renderWithLookups(template, renderContext({}), new FakeResolver({ db: [] }), options())).text,
    ).toBe('x\nnone');
  });

  test('a resolver that never responds times out', async () => {
    const template = await compile('{{hostname}}');
    const clock = new ManualClock();
    const unresponsive: Resolver = { resolve: () => new Promise(() => {}) };
    const outcome = renderWithLookups(template, renderContext({}), unresponsive, options(clock));
    clock.advance(100);
    await expect(outcome).rejects.toThrow('no response within 100 ms');
  });

  test('an aborted signal cancels the render', async () => {
    const template = await compile('{{hostname}}');
    const abort = new AbortController();
    const unresponsive: Resolver = { resolve: () => new Promise(() => {}) };
    const outcome = renderWithLookups(template, renderContext({}), unresponsive, {
      ...options(),
      signal: abort.signal,
    });
    abort.abort();
    await expect(outcome).rejects.toMatchObject({ code: 'cancelled' });
  });

  test('cached results are not fetched again', async () => {
    const template = await compile('{{hostname}}');
    const lookupCache = new LookupCache();
    const resolver = new FakeResolver({ hostname: 'h' });
    await renderWithLookups(template, renderContext({}), resolver, { ...options(), lookupCache });
    await renderWithLookups(template, renderContext({}), resolver, { ...options(), lookupCache });
    expect(resolver.requests).toHaveLength(1);
    lookupCache.clear();
    await renderWithLookups(template, renderContext({}), resolver, { ...options(), lookupCache });
    expect(resolver.requests).toHaveLength(2);
  });

  test('the time of lookups does not count towards the deadline', async () => {
    const template = await compile('{{hostname}}{{#each (seq 1 200)}}{{/each}}');
    let now = 0;
    const slow: Resolver = {
      resolve: async <T extends Lookup['type']>() => {
        now += 5000;
        return 'h' as LookupResults[T];
      },
    };
    const context = { ...renderContext({}), monotonicMs: () => now, deadlineMs: 1000 };
    expect((await renderWithLookups(template, context, slow, options())).text).toBe('h');
  });
});

test('a render without the results of its lookups throws MissingLookups', async () => {
  await expect(render('{{fileExists "/etc/passwd"}}{{file "/etc/x"}}')).rejects.toBeInstanceOf(
    MissingLookups,
  );
});

describe('files', () => {
  test("a file that can't be read is an error in both languages, so that a secret is never rendered empty", async () => {
    const lookupCache = new LookupCache();
    lookupCache.set(
      { type: 'file', path: '/run/secret' },
      { failure: plain('the file /run/secret: ENOENT') },
    );
    lookupCache.set({ type: 'file', path: '/run/there' }, { value: 's' });
    for (const language of ['handlebars', 'go'] as const) {
      const context = contextFor(language, { lookupCache });
      expect(() => callWith(context, 'file', '/run/secret')).toThrow('the file /run/secret: ENOENT');
      expect(callWith(context, 'file', '/run/there')).toBe('s');
    }
  });
});

describe('network functions', () => {
  const lookupCache = new LookupCache();
  const srv = { type: 'service', service: 'mail', proto: 'tcp', domain: 'x' } as const;
  lookupCache.set(srv, {
    value: [
      { target: 'b.', port: 1, priority: 0, weight: 0 },
      { target: 'a.', port: 2, priority: 0, weight: 5 },
    ],
  });
  lookupCache.set({ type: 'interface', name: 'eth0' }, { value: ['fe80::1', '10.0.0.1'] });
  lookupCache.set({ type: 'interface', name: 'none' }, { value: [] });
  lookupCache.set({ type: 'address', host: 'bad' }, { failure: plain('the addresses of bad: SERVFAIL') });
  const go = contextFor('go', { lookupCache });

  test('lookupSRV sorts, and its fields are own fields', async () => {
    expect(callWith(go, 'lookupSRV', 'mail', 'tcp', 'x')).toMatchObject([{ target: 'a.' }, { target: 'b.' }]);
    const source =
      '{{#lookupSRV "mail" "tcp" "x"}}{{target}}:{{port}}/{{this.priority}}/{{weight}} {{/lookupSRV}}';
    expect(await render(source, { lookupCache })).toBe('a:2/0/5 b:1/0/0 ');
  });
  test("lookupSRV's targets end with a dot in Go, like those of Go's resolver, but not in Handlebars", () => {
    const lookupCache = new LookupCache();
    const record = { port: 80, priority: 1, weight: 1 };
    lookupCache.set(
      { type: 'service', service: 'http', proto: 'tcp', domain: 'x' },
      {
        value: [
          { target: 'b.x', ...record },
          { target: 'a.x.', ...record },
        ],
      },
    );
    const targets = (language: 'go' | 'handlebars'): unknown =>
      (
        callWith(contextFor(language, { lookupCache }), 'lookupSRV', 'http', 'tcp', 'x') as {
          target: string;
        }[]
      ).map(({ target }) => target);
    expect(targets('go')).toEqual(['a.x.', 'b.x.']);
    expect(targets('handlebars')).toEqual(['a.x', 'b.x']);
  });
  test('addresses of an interface', () => {
    expect(callWith(go, 'lookupIfaceIPV4', 'eth0')).toBe('10.0.0.1');
    expect(callWith(go, 'lookupIfaceIPV6', 'eth0')).toBe('fe80::1');
    expect(callWith(go, 'lookupIfaceIPV4', 'none')).toBe('');
  });
  test('a failed lookup is empty in Go templates, as in confd', () => {
    expect(callWith(go, 'lookupIP', 'bad')).toEqual([]);
    expect(() => callWith(contextFor('handlebars', { lookupCache }), 'lookupIP', 'bad')).toThrow('SERVFAIL');
  });
});
