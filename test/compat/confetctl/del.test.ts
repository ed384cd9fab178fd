import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { hasNoNeighbours } from '../../../src/cli/confetctl/keys/neighbours.ts';
import { Client } from '../../../src/client/client.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { confetctl } from '../../support/confetctl.ts';
import { Daemon, directoryWith, scratch } from '../../support/daemon.ts';
import { eachStore } from '../../support/stores.ts';

const KEYS = ['/tenants/acme-eu/host', '/tenants/acme/host', '/tenants/zeta/host'];
const REFUSAL =
  /nothing was stored: the prefix "\/tenants\/acme" also matches "\/tenants\/acme-eu"\n.*write "\/tenants\/acme\/".*--check=false/s;

describe('del', () => {
  let daemon: Daemon;
  const out = scratch();
  const run = (command: string, input = '') =>
    confetctl(['--endpoints', daemon.endpoint, ...command.split(' ')], input);
  const keys = async () =>
    (await run('get --prefix --keys-only /tenants/')).stdout.split('\n').filter(Boolean);

  beforeAll(async () => {
    const confdir = directoryWith({
      'conf.d/all.toml': `[template]\nsrc = "all.tmpl"\ndest = "${join(out, 'all')}"\nkeys = ["/tenants"]\nsensitive = false\ncheck_cmd = "! grep -q lonely {{.src}} || grep -q zeta {{.src}}"\n`,
      'templates/all.tmpl': 'hosts:\n{{range gets "/tenants/*/host"}}{{.Key}} {{.Value}}\n{{end}}',
    });
    daemon = await Daemon.start({ args: ['--confdir', confdir] });
  }, 60_000);
  beforeEach(async () => {
    const puts = KEYS.map((key) => `put ${key} a\n`).join('');
    expect(await run('txn --wait', `\n${puts}\n\n`)).toMatchObject({ exitCode: 0 });
  });
  afterAll(() => daemon?.stop());

  test.each(['--wait', '--drain', '--drain=127.0.0.1:1', '--check'])(
    '--prefix %s refuses a longer name, even if the name itself is gone',
    async (flag) => {
      const refused = { exitCode: 1, stdout: '', stderr: expect.stringMatching(REFUSAL) };
      expect(await run(`del --prefix /tenants/acme ${flag}`)).toEqual(refused);
      expect(await keys()).toEqual(KEYS);
      await run('del /tenants/acme/host');
      expect(await run(`del --prefix /tenants/acme ${flag}`)).toEqual(refused);
    },
  );

  test('is refused in txn --wait too', async () => {
    const input = '\ndel --prefix /tenants/acme\n\n\n';
    expect((await run('txn --wait', input)).stderr).toMatch(REFUSAL);
    expect(await keys()).toEqual(KEYS);
    expect(await run('txn --wait --check=false', input)).toMatchObject({ exitCode: 0 });
    expect(await keys()).toEqual(['/tenants/zeta/host']);
  });

  test.each([
    ['/tenants/acme', 2],
    ['/tenants/acme --wait --check=false', 2],
    ['/tenants/acme/ --wait', 1],
    ['/tenants/acme- --wait', 1],
    ['/tenants/acme-eu --wait', 1],
  ])('--prefix %s deletes %d', async (args, count) => {
    const stdout = expect.stringMatching(new RegExp(`^${count}\n`));
    expect(await run(`del --prefix ${args}`)).toEqual({ exitCode: 0, stdout, stderr: '' });
    expect(await keys()).toHaveLength(KEYS.length - count);
  });

  test('--check shows the change, and deletes only if the checks pass', async () => {
    await run('put --wait /tenants/acme/host lonely');
    expect(await run('del --check --prefix /tenants/zeta')).toMatchObject({
      exitCode: 1,
      stdout: expect.stringContaining('1 failed'),
      stderr: expect.stringContaining('nothing was written'),
    });
    expect(await keys()).toEqual(KEYS);
    expect(await run('del --check --prefix /tenants/acme/ --message=left')).toMatchObject({
      exitCode: 0,
      stdout: expect.stringMatching(/-\/tenants\/acme\/host lonely\n.*check passed.*\n1\n$/s),
    });
    expect((await run('history --limit=1 /tenants/acme/host')).stdout).toMatch(/deleted: "lonely"\n +> left/);
  });

  test.each([
    ['--wait', 0],
    ['--check', 0],
    ['--check --strict', 1],
    ['--drain', 1],
  ])('%s of a directory mentions the keys below it', async (flags, exitCode) => {
    const hint = 'no key to delete at "/tenants/acme", only 1 key below it (use --prefix "/tenants/acme/")';
    expect(await run(`del /tenants/acme ${flags}`)).toMatchObject({
      exitCode,
      stderr: expect.stringContaining(hint),
    });
  });

  test('of a directory prints only 0 without those flags, as in etcdctl', async () => {
    expect(await run('del /tenants/acme')).toEqual({ exitCode: 0, stdout: '0\n', stderr: '' });
  });
});

test.for(eachStore({ cheap: true }))(
  'on $name, a neighbour that appears late fails the transaction',
  async ({ start }) => {
    const store = await start();
    const client = new Client({
      endpoints: [store.endpoint],
      clock: new NodeClock(),
      random: new NodeRandom(),
    });
    onTestFinished(async () => {
      client.close();
      await store.stop();
    });
    const isAlone = async () =>
      (await client.txn({ compare: [...hasNoNeighbours(Buffer.from('/t/a'))] })).succeeded;
    for (const key of ['/t/a', '/t/a/host', '/t/b']) await store.confetctl('put', key, '1');
    for (const neighbour of ['/t/a-eu/host', '/t/a2']) {
      expect(await isAlone()).toBe(true);
      await store.confetctl('put', neighbour, '1');
      expect(await isAlone()).toBe(false);
      await store.confetctl('del', neighbour);
    }
  },
);
