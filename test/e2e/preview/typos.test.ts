import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import { eventually, runConfetd, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { eachStore, type Store } from '../../support/stores.ts';

const TIMEOUT_MS = 120_000;
const resource = (src: string) => `[[template]]\nsrc = "${src}"\ndest = "out/${src}"\n`;
const FILES = {
  'conf.d/all.toml': ['sites.hbs', 'pools.tmpl'].map(resource).join(''),
  'templates/sites.hbs': `{{#each tenants}}{{#with (merge this @root.defaults)}}{{host}}{{#if maintenance}} closed{{/if}}
{{/with}}{{/each}}{{#if percent}}{{percent}}{{/if}}{{validGetv "/site" "port?=port" ""}}\n`,
  'templates/pools.tmpl': '{{range lsdir "/pools"}}{{getv (printf "/pools/%s/size" .) "1"}}\n{{end}}#\n',
  'out/.keep': '',
};
const KEYS = 'defaults: {host: d, maintenance: "off"}\ntenants: {a: {host: a}}\npools: {p: {size: "2"}}\n';

test.each([
  ['', ''],
  ['percent: "0"', ''],
  ['tenants: {a: {maintenence: "on"}}', 'no file or hook reads "/tenants/a/maintenence"'],
  ['pools: {p: {szie: "3"}}', 'no file or hook reads "/pools/p/szie"'],
  [`site: '{"prot": 1}'`, 'lacks the optional field port, but has "prot"'],
])('validate --strict with %j finds %j', async (more, finding) => {
  const cwd = scratch();
  writeFiles(cwd, { ...FILES, 'a.yaml': KEYS, 'b.yaml': more || KEYS });
  const args = 'validate --confdir . --strict --mock a.yaml --mock b.yaml'.split(' ');
  const { code, stdout, stderr } = await runConfetd(args, { cwd });
  expect([code, stdout + stderr]).toEqual([finding === '' ? 0 : 1, expect.stringContaining(finding)]);
});

describe.each(eachStore())('two hosts on $name', { timeout: TIMEOUT_MS }, ({ start }) => {
  let store: Store;
  const hosts: Child[] = [];
  const apply = (text: string) => {
    const cwd = scratch();
    writeFiles(cwd, { 'keys.yaml': text });
    return store.confetctl('apply', '--wait', '--strict', '--check=false', join(cwd, 'keys.yaml'));
  };
  const unread = (key: string) => ({ exitCode: 1, stderr: expect.stringContaining(`reads "${key}"`) });

  beforeAll(async () => {
    store = await start();
    for (const name of ['a', 'b']) {
      const cwd = scratch();
      writeFiles(cwd, FILES);
      const flags = ['--name', name, '--confdir', cwd, '--state-dir', join(cwd, 'state')];
      hosts.push(spawnConfetd([...store.backendFlags, ...flags], { cwd }));
    }
    await eventually(
      async () => expect((await store.confetctl('wait')).stdout).toBe('a  up to date\nb  up to date\n'),
      { timeoutMs: TIMEOUT_MS },
    );
    expect(await apply(KEYS)).toMatchObject({ exitCode: 0 });
  }, TIMEOUT_MS);

  afterAll(async () => {
    await Promise.all(hosts.map((host) => host.end('SIGKILL')));
    await store?.stop();
  });

  test('find a typo below a merged or listed directory, and accept 0', async () => {
    const put = (key: string, value: string) => store.confetctl('put', '--wait', '--strict', key, value);
    for (const key of ['/tenants/a/maintenence', '/pools/p/szie'])
      expect(await put(key, '1')).toMatchObject(unread(key));
    for (const key of ['/defaults/host', '/pools/new/any', '/percent'])
      expect(await put(key, '0')).toMatchObject({ exitCode: 0 });
  });

  test('find one typo among over 1,000 keys', async () => {
    const pools = (size: number) =>
      `pools:\n${Array.from({ length: 1_100 }, (_, at) => `  p${at}: {size: "${size}"}\n`).join('')}`;
    expect(await apply(pools(1))).toMatchObject({ exitCode: 0 });
    expect(await apply(`${pools(2)}  z: {size: "1", szie: "2"}\n`)).toMatchObject(unread('/pools/z/szie'));
  });
});
