import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { peer } from '../../../support/peers.ts';
import { type RenderSetup, render } from '../support.ts';
import { render as renderGo } from './gotemplate/support.ts';

const run = promisify(execFile);
const nginx = peer('nginx') ?? '';
const haproxy = peer('haproxy') ?? '';

/** Without validation, nginx or HAProxy would reject the file for each of these keys, or read more than a server from it. */
const BAD: Readonly<Record<string, string>> = {
  '/services/web/flag': '127.0.0.1:1 backup',
  '/services/web/line': '127.0.0.1:1\n127.0.0.1:2',
  '/services/web/no-port': '127.0.0.1',
  '/services/web/port-0': '127.0.0.1:0',
  '/services/web/port-99999': '127.0.0.1:99999',
  '/services/web/unresolved': 'none.invalid:80',
  '/services/web/zone': '[fe80::1%lo]:80',
  '/services/web/eight-colons': '[1:2:3:4:5:6:7::]:80',
  '/services/web/two words': '127.0.0.1:1',
  '/services/WEB/a': '127.0.0.1:1',
  '/services/two words/a': '127.0.0.1:1',
  '/services/pattern[/a': '127.0.0.1:1',
  '/services/confetd:no_service/a': '127.0.0.1:1',
  [`/services/${'x'.repeat(1900)}/a`]: '127.0.0.1:1',
};

const STORES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  empty: {},
  'one instance': { '/services/web/a': '127.0.0.1:8001' },
  'many services': {
    '/services/api-v2/x': '127.0.0.1:9001',
    '/services/api-v2/y': '127.0.0.1:9002',
    '/services/web/a': '127.0.0.1:8001',
    '/services/web/b': '127.0.0.1:8002',
    '/services/web.internal/c': '127.0.0.1:8003',
  },
  'a service with no instance of its own': { '/services/deep/er/x': '127.0.0.1:8001' },
  'bad registrations': { ...BAD, '/services/web/a': '127.0.0.1:8001' },
  'a service whose only instance is bad': { '/services/web/a': '' },
  'keywords as names': Object.fromEntries(
    ['if', 'unless', 'from', 'backend', 'check', 'confetd', 'unix', '80', 'x'.repeat(63)].map((name) => [
      `/services/${name}/${name}`,
      '127.0.0.1:1',
    ]),
  ),
  'IPv6, and an address as a name': {
    '/services/web/a': '[::ffff:127.0.0.1]:1',
    '/services/web/127.0.0.1:2': '[::1]:2',
  },
};

let directory = '';
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'confetd-samples-'));
});
afterAll(() => rm(directory, { recursive: true, force: true }));

async function writeScratchFile(name: string, text: string): Promise<string> {
  const path = join(directory, name);
  await writeFile(path, text);
  return path;
}

async function renderSample(name: string, setup: RenderSetup): Promise<string> {
  return render(await readFile(join('templates', name), 'utf8'), setup);
}

describe.each(Object.entries(STORES))('the sample templates with these keys: %s', (_, keys) => {
  test.skipIf(nginx === '')('nginx accepts nginx.conf', async () => {
    const path = await writeScratchFile('nginx.conf', await renderSample('nginx.conf.hbs', { keys }));
    const { stderr } = await run(nginx, ['-p', directory, '-t', '-c', path]);
    expect(stderr).toContain('test is successful');
  });

  test('a Go template with the same loops renders the same nginx.conf', async () => {
    const inGo = await renderGo(await readFile('test/support/fixtures/nginx.conf.tmpl', 'utf8'), { keys });
    const withoutHeader = (text: string): string => text.slice(text.indexOf('\n'));
    expect(withoutHeader(inGo)).toBe(withoutHeader(await renderSample('nginx.conf.hbs', { keys })));
  });

  test.skipIf(haproxy === '')('haproxy accepts haproxy.cfg', async () => {
    const path = await writeScratchFile('haproxy.cfg', await renderSample('haproxy.cfg.hbs', { keys }));
    await run(haproxy, ['-c', '-f', path]);
  });
});

test('every instance is in both samples', async () => {
  const keys = STORES['many services'] ?? {};
  const forNginx = await renderSample('nginx.conf.hbs', { keys });
  const forHaproxy = await renderSample('haproxy.cfg.hbs', { keys });
  for (const [key, value] of Object.entries(keys)) {
    const name = key.slice(key.lastIndexOf('/') + 1);
    expect(forNginx).toContain(`    server ${value}; # ${name}\n`);
    expect(forHaproxy).toContain(`    server ${name} ${value} check\n`);
  }
});

test('the samples change with their keys only, not with the revision: an unchanged file needs no reload', async () => {
  for (const name of ['nginx.conf.hbs', 'haproxy.cfg.hbs']) {
    expect(await readFile(join('templates', name), 'utf8')).not.toContain('@revision');
  }
});

test.each(['nginx.conf.hbs', 'haproxy.cfg.hbs'])('bad registrations leave no trace in %s', async (name) => {
  const good = { '/services/web/a': '127.0.0.1:8001' };
  expect(await renderSample(name, { keys: { ...good, ...BAD } })).toBe(
    await renderSample(name, { keys: good }),
  );
});

const MANUAL = `{{#each (lsdir "/services") as |service|}}
upstream {{service}} {
  {{#each (gets (printf "/services/%s/*" service)) as |i|}}
  server {{i.value}}; # {{base i.key}}
  {{else}}
  server 127.0.0.1:9 down;
  {{/each}}
}
{{/each}}

{{#each (lsdir "/services") as |service|}}
backend {{service}}
    balance roundrobin
    {{#gets (printf "/services/%s/*" service)}}
    server {{base key}} {{value}} check
    {{/gets}}
{{/each}}

{{#gets "/config/web/*"}}
{{toUpper (replace (base key) "-" "_" -1)}}={{shquote value}}
{{else}}
# nothing under /config/web
{{/gets}}
`;

test("the manual's samples render from a full store", async () => {
  const text = await render(MANUAL, {
    keys: {
      '/services/web/a': '127.0.0.1:8001',
      '/services/web/b': '127.0.0.1:8002',
      '/config/web/log-level': "it's",
    },
  });
  expect(text).toBe(`upstream web {
  server 127.0.0.1:8001; # a
  server 127.0.0.1:8002; # b
}

backend web
    balance roundrobin
    server a 127.0.0.1:8001 check
    server b 127.0.0.1:8002 check

LOG_LEVEL='it'\\''s'
`);
});

test("the manual's samples render from an empty store", async () => {
  expect(await render(MANUAL)).toBe('\n\n# nothing under /config/web\n');
});
