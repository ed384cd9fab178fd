import { describe, expect, test } from 'vitest';
import type { Clock } from '../../../../src/lib/io/clock.js';
import {
  type Lookup,
  LookupCache,
  type LookupResults,
  MissingLookups,
  type Resolver,
} from '../../../../src/render/template/lookups.js';
import { renderWithLookups } from '../../../../src/render/template/render-with-lookups.js';
import type { Template } from '../../../../src/render/template/types.js';
import { callWith, contextFor } from './functions/support.js';
import { compile, render, renderContext } from './support.js';

/** Timers that fire when told to. */
class HandClock implements Clock {
  readonly due: (() => void)[] = [];
  monotonicMs(): number {
    return 0;
  }
  wallMs(): number {
    return 0;
  }
  schedule(_delayMs: number, task: () => void): { cancel(): void } {
    this.due.push(task);
    return {
      cancel: () => {
        const at = this.due.indexOf(task);
        if (at >= 0) this.due.splice(at, 1);
      },
    };
  }
  async yield(): Promise<void> {}
}

class Directory implements Resolver {
  readonly asked: Lookup[] = [];
  readonly #answers: Readonly<Record<string, unknown>>;
  constructor(lookupCache: Readonly<Record<string, unknown>>) {
    this.#answers = lookupCache;
  }
  async resolve<T extends Lookup['type']>(lookup: Lookup & { type: T }): Promise<LookupResults[T]> {
    this.asked.push(lookup);
    const name =
      'host' in lookup
        ? lookup.host
        : 'name' in lookup
          ? lookup.name
          : 'path' in lookup
            ? lookup.path
            : lookup.type;
    const answer = this.#answers[name];
    if (answer instanceof Error) throw answer;
    return answer as LookupResults[T];
  }
}

const limits = (clock = new HandClock()): { timeoutMs: number; clock: Clock } => ({ timeoutMs: 100, clock });

describe('renderWithLookups', () => {
  test('fetches what a template turns out to need, and renders again', async () => {
    const template = await compile(
      '{{#each (lookupIP "db")}}{{this}} {{/each}}{{hostname}} {{len (lookupIPV6 "db")}}',
    );
    const directory = new Directory({ db: ['10.0.0.2', '::1', '10.0.0.1'], hostname: 'h' });
    const clock = new HandClock();
    const lookups = new Set<string>();
    const context = {
      ...renderContext({}),
      onLookup: (lookup: Lookup) => void lookups.add(JSON.stringify(lookup)),
    };
    expect((await renderWithLookups(template, context, directory, limits(clock))).text).toBe(
      '10.0.0.1 10.0.0.2 ::1 h 1',
    );
    expect([...lookups]).toEqual(['{"type":"address","host":"db"}', '{"type":"hostname"}']);
    expect(directory.asked).toHaveLength(2);
    expect(clock.due).toEqual([]);
  });

  test('independent needs take one pass, whatever their number', async () => {
    const template = await compile(
      '{{#each (seq 1 100) as |i|}}{{join (lookupIP (printf "h%d" i)) ","}};{{/each}}',
    );
    const lookupCache = Object.fromEntries(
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
      new Directory(lookupCache),
      limits(),
    );
    expect(text.split(';')).toHaveLength(101);
    expect(runs).toBe(2);
  });

  test('an error that an empty answer led to is not one', async () => {
    const template = await compile('{{index (lookupIP "db") 0}}');
    const { text } = await renderWithLookups(
      template,
      renderContext({}),
      new Directory({ db: ['10.0.0.1'] }),
      limits(),
    );
    expect(text).toBe('10.0.0.1');
  });

  test('needs may follow from one another, up to 8 passes', async () => {
    const chain = (length: number): string =>
      Array.from({ length }).reduce<string>((inner) => `(index (lookupIP ${inner}) 0)`, '"h"');
    const next = new Proxy({}, { get: (_, name) => [`${String(name)}x`] });
    const template = await compile(`{{print ${chain(7)}}}`);
    expect((await renderWithLookups(template, renderContext({}), new Directory(next), limits())).text).toBe(
      'hxxxxxxx',
    );
    const deeper = await compile(`{{print ${chain(8)}}}`);
    await expect(renderWithLookups(deeper, renderContext({}), new Directory(next), limits())).rejects.toThrow(
      /after 8 passes/,
    );
  });

  test('a lookup that failed is an error with its place; a name without addresses is an empty list', async () => {
    const template = await compile('x\n{{#lookupIP "db"}}{{this}}{{else}}none{{/lookupIP}}');
    await expect(
      renderWithLookups(template, renderContext({}), new Directory({ db: new Error('SERVFAIL') }), limits()),
    ).rejects.toMatchObject({
      code: 'template',
      message: 't.hbs:2:4: lookupIP: the addresses of db: SERVFAIL',
    });
    expect(
      (await renderWithLookups(template, renderContext({}), new Directory({ db: [] }), limits())).text,
    ).toBe('x\nnone');
  });

  test('a resolver that never answers ends at the timeout', async () => {
    const template = await compile('{{hostname}}');
    const clock = new HandClock();
    const silent: Resolver = { resolve: () => new Promise(() => {}) };
    const outcome = renderWithLookups(template, renderContext({}), silent, limits(clock));
    clock.due[0]?.();
    await expect(outcome).rejects.toThrow('no answer within 100 ms');
  });

  test('a signal ends the wait', async () => {
    const template = await compile('{{hostname}}');
    const abort = new AbortController();
    const silent: Resolver = { resolve: () => new Promise(() => {}) };
    const outcome = renderWithLookups(template, renderContext({}), silent, {
      ...limits(),
      signal: abort.signal,
    });
    abort.abort();
    await expect(outcome).rejects.toMatchObject({ code: 'cancelled' });
  });

  test('answers that are kept are not fetched again', async () => {
    const template = await compile('{{hostname}}');
    const lookupCache = new LookupCache();
    const directory = new Directory({ hostname: 'h' });
    await renderWithLookups(template, renderContext({}), directory, { ...limits(), lookupCache });
    await renderWithLookups(template, renderContext({}), directory, { ...limits(), lookupCache });
    expect(directory.asked).toHaveLength(1);
    lookupCache.clear();
    await renderWithLookups(template, renderContext({}), directory, { ...limits(), lookupCache });
    expect(directory.asked).toHaveLength(2);
  });

  test('the time of lookups is not taken from the deadline', async () => {
    const template = await compile('{{hostname}}{{#each (seq 1 200)}}{{/each}}');
    let now = 0;
    const slow: Resolver = {
      resolve: async <T extends Lookup['type']>() => {
        now += 5000;
        return 'h' as LookupResults[T];
      },
    };
    const context = { ...renderContext({}), monotonicMs: () => now, deadlineMs: 1000 };
    expect((await renderWithLookups(template, context, slow, limits())).text).toBe('h');
  });
});

test('a render without answers throws a MissingLookups', async () => {
  await expect(render('{{fileExists "/etc/passwd"}}{{file "/etc/x"}}')).rejects.toBeInstanceOf(
    MissingLookups,
  );
});

describe('files', () => {
  test("a file that can't be read is an error in both languages: an empty secret is no secret", async () => {
    const lookupCache = new LookupCache();
    lookupCache.set({ type: 'file', path: '/run/secret' }, { failure: 'the file /run/secret: ENOENT' });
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
  lookupCache.set({ type: 'address', host: 'bad' }, { failure: 'the addresses of bad: SERVFAIL' });
  const go = contextFor('go', { lookupCache });

  test('lookupSRV sorts, and its fields are own fields', async () => {
    expect(callWith(go, 'lookupSRV', 'mail', 'tcp', 'x')).toMatchObject([{ target: 'a.' }, { target: 'b.' }]);
    const source =
      '{{#lookupSRV "mail" "tcp" "x"}}{{target}}:{{port}}/{{this.priority}}/{{weight}} {{/lookupSRV}}';
    expect(await render(source, { lookupCache })).toBe('a:2/0/5 b:1/0/0 ');
  });
  test("lookupSRV's targets end with a dot in Go, as Go's resolver has them, and without in Handlebars", () => {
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
