// A change that waits isn't stored if it would newly break a file: see "Checks before the write" in docs/reference/waits.md.
import { describe, expect, onTestFinished, test } from 'vitest';
import { claimPort, Daemon, scratch, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { serviceOf, site, startSites } from './nginx-sites.ts';
import { HAPROXY, keyPairFiles, NGINX, resourceFiles } from './proxies.ts';
import { issueKeyPair } from './tls.ts';

/** Runs commands whose words are separated by spaces. */
function clientOf(daemon: Daemon, ...login: string[]) {
  const keys = async () => (await daemon.confetctl('get', '/a', '/z', ...login)).stdout;
  /** Resolves with the output, followed by whether a key has changed, and by the exit code. */
  return async (line: string, ...values: string[]): Promise<string> => {
    const before = await keys();
    const { code, stdout, stderr } = await daemon.confetctl(...line.split(' '), ...values);
    return `${stdout}${stderr}${(await keys()) === before ? 'not stored' : 'is stored'}, exit ${code}`;
  };
}

const refused = (why: string): RegExp => new RegExp(`${why}.*not stored, exit 1$`, 's');
const [SUCCEEDS, FAILS_LATER] = [/is stored, exit 0$/, /is stored, exit 1$/];

/** Starts a daemon with a file for each template, which reads the keys below its own name unless `settings` name others. */
async function start(templates: Record<string, string | [string, string]>, ...args: string[]) {
  const directory = scratch();
  for (const [name, entry] of Object.entries(templates)) {
    const [template = '', settings = ''] = [entry].flat();
    writeFiles(
      directory,
      resourceFiles(directory, name, `# ${name}\n${template}\n`, [`/${name[0]}`], settings),
    );
  }
  writeFiles(directory, {
    'conf.d/hooks.toml': `[[hook]]\nname = "migrate"\nkeys = ["/h/*/schema"]\ncommand = "true"
[[hook]]\nname = "audit"\nkeys = ["/h"]\ncommand = "true"\non_unchanged = "run"\n`,
  });
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory, ...args] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  await daemon.confetctl('wait', '--local');
  return { directory, daemon, run: clientOf(daemon) };
}

test('--wait and --check refuse the same changes, by the templates that the daemon has loaded', async () => {
  const { directory, daemon, run } = await start(
    {
      valid: '{{validGetv "/v" "port" "80"}}',
      required: '{{getv "/r"}}',
      fail: '{{if exists "/f"}}{{fail "not today"}}{{end}}',
      json: '{{(json (getv "/j" "{\\"a\\":1}")).a}}',
      entries: ['{{range gets "/e/*"}}{{.Value}}{{end}}', 'min_entries = 1'],
      skips: '{{range validGets "/s/*" "port"}}{{.Value}}{{end}}',
      stays: '{{range gets "/s/*"}}{{.Value}}{{end}}',
      paused: '{{getv "/p" ""}}',
    },
    '--watch-files=false',
  );
  for (const key of ['/r', '/e/a']) expect(await run(`put --wait ${key} 1`)).toMatch(SUCCEEDS);
  writeFiles(directory, { 'templates/valid.tmpl': '{{getv "/v" "80"}}\n' });
  for (const [change, why] of [
    ['put /v http', 'from 1 to 65535'],
    ['del /r', 'key does not exist'],
    ['put /f 1', 'not today'],
    ['put /j {', 'json'],
    ['del /e/a', 'min_entries'],
    ['put /s/a http', 'from 1 to 65535'],
  ] as const)
    for (const flag of ['--wait', '--check']) expect(await run(`${change} ${flag}`)).toMatch(refused(why));

  await daemon.confetctl('pause', `${directory}/paused`);
  expect(await run('put --check /p 1')).toMatch(/note: .*paused.*is stored, exit 0$/s);
  expect(await run('put --wait /p 2')).toMatch(/paused.*is stored, exit 1$/s);
  expect(await run('put --wait --check=false /f 1')).toMatch(FAILS_LATER);
});

test('an empty store is filled key by key, but a check insists on a file that works', async () => {
  const { run } = await start({ app: '{{validGetv "/a/port" "port"}} {{getv "/a/host"}}' });
  expect(await run('put --wait /a/port http')).toMatch(refused('from 1 to 65535'));
  expect(await run('put --check /a/port 80')).toMatch(refused('/a/host'));
  expect(await run('put --wait /a/port 80')).toMatch(FAILS_LATER);
  expect(await run('put --wait /a/host db')).toMatch(SUCCEEDS);
});

test('a check lists the hooks that would run', async () => {
  const { daemon, run } = await start({ app: '{{getv "/a" ""}}' });
  const hooks = async (line: string) =>
    JSON.parse((await daemon.confetctl(...line.split(' '), '--check', '-w', 'json')).stdout).check.hooks;
  expect(await run('put --check /h/db/schema 1')).toContain('hook migrate would run\nhook audit would run\n');
  expect(await hooks('put /h/db/schema 1')).toEqual(['audit']);
  expect(await hooks('put /h/db/owner ann')).toEqual(['audit']);
  expect(await hooks('put /a 1')).toEqual([]);
  expect(await hooks('del /h/db/schema')).toEqual(['migrate', 'audit']);
});

test("a narrow role can't break a file that it may not see, and doesn't learn why", async () => {
  const { daemon } = await start({
    app: '{{if eq (getv "/a/team/v" "") "bad"}}{{fail (getv "/a/other" "hunter2")}}{{end}}',
  });
  for (const line of [
    'role add team',
    'role grant-permission team --prefix readwrite /a/team/',
    'user add ann:pass',
    'user grant-role ann team',
    'user add root:pass',
    'auth enable',
  ])
    expect(await daemon.confetctl(...line.split(' '))).toMatchObject({ code: 0 });
  const run = clientOf(daemon, '--user=root:pass');
  for (const flag of ['--wait --local', '--check']) {
    const output = await run(`put --user=ann:pass ${flag} /a/team/v bad`);
    expect(output).toMatch(refused('this user may not'));
    expect(output).not.toContain('hunter2');
  }
  expect(await run('put --user=ann:pass --wait --local /a/team/v good')).toMatch(SUCCEEDS);
});

describe.skipIf(!peers('nginx', 'haproxy'))('with a service', () => {
  test('a new site must pass its check, and one of two bad values can be repaired', async () => {
    const template = `${site('x', '{{getv "/two/x" "0" | raw}}')}${site('y', '{{getv "/two/y" "0" | raw}}')}`;
    const sites = await startSites({
      files: (directory) => ({
        ...resourceFiles(directory, 'two.site', template, ['/two'], serviceOf(directory)),
        'conf.d/items.toml': `[template]\nsrc = "item.hbs"\ndest = "${directory}/{{name}}.site"\nfor_each = "/items/*"\n${serviceOf(directory)}\n`,
        'templates/item.hbs': site('{{@name}}', '{{raw (getv @item)}}'),
      }),
    });
    const run = clientOf(sites.daemon);
    const bad = '";bogus"';
    for (const key of ['/items/new', '/two/x'])
      expect(await run(`put --wait ${key} ${bad}`)).toMatch(refused('nginx|unexpected|unknown'));
    expect(await run('put --wait /items/new good')).toMatch(SUCCEEDS);
    expect(await run(`put --wait /items/second ${bad}`)).toMatch(refused('second.site'));

    for (const key of ['/two/x', '/two/y']) await run(`put --wait --check=false ${key} ${bad}`);
    expect(await run('put --check /two/x 1')).toMatch(refused('check FAILED'));
    expect(await run('put --wait /two/x 1')).toMatch(FAILS_LATER);
    expect(await run('put --wait /two/y 2')).toMatch(SUCCEEDS);
    expect([await sites.serves('x'), await sites.serves('new')]).toEqual(['1', 'good']);
  });

  test.each([NGINX, HAPROXY])('$name: a key and its certificate arrive one after the other', async (kind) => {
    const [tlsPort, old, renewed] = [await claimPort(), await issueKeyPair(), await issueKeyPair()];
    const { daemon } = await startManagedProxy(kind, {
      sites: (port, directory) =>
        (kind === NGINX
          ? `server { listen 127.0.0.1:${port}; }\n`
          : `frontend plain\n    bind 127.0.0.1:${port}\n`) + kind.tlsSite(tlsPort, `${directory}/site.crt`),
      files: (directory, service) => ({
        ...keyPairFiles(directory, 'site.crt', '/tls', service),
        'site.crt': old.crt,
        'site.crt.key': old.key,
      }),
    });
    const run = clientOf(daemon);
    await run('put --wait -- /tls/key', old.key);
    expect(await run('put --wait -- /tls/crt', old.crt)).toMatch(SUCCEEDS);
    expect(await run('put --check -- /tls/key', renewed.key)).toMatch(refused(String.raw`belong\s+together`));
    expect(await run('put --wait -- /tls/key', renewed.key)).toMatch(FAILS_LATER);
    expect(await run('put --wait -- /tls/crt', renewed.crt)).toMatch(SUCCEEDS);
  });
});
