import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import { eventually, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { eachStore, type Store } from '../../support/stores.ts';

const TEST_TIMEOUT_MS = 120_000;
const MAY_BE_MEANT = /may be meant for a template or resource that can't be loaded on app\b/;

const resource = (name: string) => `[template]\nsrc = "${name}.hbs"\ndest = "${name}.conf"\n`;

/** The two hosts read different keys, and no resource declares `keys`. */
const HOSTS = {
  lb: {
    'conf.d/web.toml': resource('web'),
    'templates/web.hbs': '{{#each (getvs "/web/*")}}{{this}} {{/each}}',
    'conf.d/purge.toml': `[[hook]]
keys = ["/web", "/purged"]
command = "echo $CONFETD_KEY >> purged"
once = "cluster"
after_files = true
`,
  },
  app: { 'conf.d/db.toml': resource('db'), 'templates/db.hbs': '{{getv "/db" "none"}}' },
};

const MISTAKES = {
  template: { 'templates/new.hbs': '{{#if shop}}', 'conf.d/new.toml': resource('new') },
  resource: { 'conf.d/new.toml': '[template]\nsrc = "new.hbs"\n' },
};

describe.each(eachStore())('a mistake on one host of $name', { timeout: TEST_TIMEOUT_MS }, ({ start }) => {
  let store: Store;
  const directories = { lb: '', app: '' };
  const processes: Child[] = [];
  const ctl = (...args: readonly string[]) => store.confetctl(...args);
  const purged = () => {
    const path = join(directories.lb, 'purged');
    return existsSync(path) ? readFileSync(path, 'utf8') : '';
  };
  const allAreUpToDate = () =>
    eventually(async () => expect((await ctl('wait')).stdout).toBe('app  up to date\nlb   up to date\n'), {
      timeoutMs: TEST_TIMEOUT_MS,
      what: () => processes.map(({ output }) => output).join('\n'),
    });

  async function breakApp(files: Readonly<Record<string, string>>): Promise<void> {
    writeFiles(directories.app, files);
    expect(await ctl('wait', '--hosts', 'app')).toMatchObject({ exitCode: 1 });
  }

  async function repairApp(): Promise<void> {
    rmSync(join(directories.app, 'conf.d/new.toml'), { force: true });
    writeFiles(directories.app, HOSTS.app);
    await allAreUpToDate();
  }

  beforeAll(async () => {
    store = await start();
    await ctl('put', '/web/first', '1');
    for (const name of ['lb', 'app'] as const) {
      const cwd = scratch();
      directories[name] = cwd;
      writeFiles(cwd, HOSTS[name]);
      processes.push(spawnConfetd([...store.backendFlags, '--name', name, '--confdir', cwd], { cwd }));
    }
    await allAreUpToDate();
  }, TEST_TIMEOUT_MS);

  afterAll(async () => {
    await Promise.all(processes.map((process) => process.end('SIGKILL')));
    await store?.stop();
  });

  test.each(['template', 'resource'] as const)(
    'in a new %s fails only the waits for keys that no host reads',
    async (kind) => {
      await breakApp(MISTAKES[kind]);
      expect(await ctl('put', '--wait', '--strict', `/web/${kind}`, '1')).toMatchObject({
        exitCode: 0,
        stderr: expect.stringMatching(/^there is a warning on app: \S*new\.(hbs|toml)[^\n]*\n$/),
      });
      expect(purged()).toContain(`/web/${kind}`);
      expect(await ctl('del', '--wait', '--prefix', `/web/${kind}`)).toMatchObject({ exitCode: 0 });

      // The key that has a reader doesn't hide the other one, even when nothing changes any more.
      writeFiles(directories.app, { 'keys.json': JSON.stringify({ db: kind, shop: kind }) });
      const apply = () => ctl('apply', '--wait', '--check=false', join(directories.app, 'keys.json'));
      for (const { exitCode, stderr } of [await apply(), await apply()]) {
        expect(stderr).toContain('no file or hook on any host reads "/shop"');
        expect(stderr).toMatch(MAY_BE_MEANT);
        expect(exitCode).toBe(1);
      }
      await repairApp();
    },
  );

  test('in an edit fails the waits for the keys of the last valid version, and for unread ones', async () => {
    await breakApp({ 'templates/db.hbs': '{{getv "/db"}}{{#if shop.maint}}' });
    expect(await ctl('put', '--wait', '/db', 'edited')).toMatchObject({ exitCode: 1 });
    expect(await ctl('put', '--wait', '/web/first', '2')).toMatchObject({ exitCode: 0 });
    const { exitCode, stderr } = await ctl('put', '--wait', '/shop/maint', 'on');
    expect(stderr).toMatch(/db\.hbs:1/);
    expect(stderr).toMatch(MAY_BE_MEANT);
    expect(exitCode).toBe(1);
    await repairApp();
  });

  test("holds another host's cluster hook for a key that no file reads, until it is corrected", async () => {
    await breakApp(MISTAKES.template);
    expect(await ctl('put', '--wait', '/purged/a', '1')).toMatchObject({ exitCode: 1 });
    expect(purged()).not.toContain('/purged/a');
    await repairApp();
    expect(purged()).toContain('/purged/a');
  });
});
