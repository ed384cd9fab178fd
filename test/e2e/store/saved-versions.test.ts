// Every later version must open the directories of a released one: see test/support/fixtures/versions/README.md.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, directoryWith, runConfetctl, scratch } from '../../support/daemon.js';
import { reasonText } from '../../support/reasons.js';

const ARCHIVES = 'test/support/fixtures/versions';
/** Ends the name of the archive of a host that is blocked after a restore. */
const BLOCKED = '-blocked.tar.br';
const RESTORED = reasonText({ code: 'SourceChanged', kind: 'restored' });

/** A file's record belongs to an absolute path. This one is the same wherever the archive is unpacked. */
const DEST = '/proc/self/cwd/app.conf';

const FILES = {
  'conf.d/app.toml': `[template]
src = "app.hbs"
dest = "${DEST}"
keys = ["/app"]
reload_cmd = "echo reloaded >> reloads.log"

[[hook]]
keys = ["/events"]
command = "echo $CONFETD_KEY >> hook.log"
`,
  'templates/app.hbs': 'port {{app.port}}\n',
};

async function start(cwd: string, ...args: readonly string[]): Promise<Daemon> {
  const daemon = await Daemon.start({
    cwd,
    dataDir: 'data',
    advertise: { client: 'http://localhost:2379', peer: 'http://localhost:2380' },
    args: [...'--name saved --bcrypt-cost 4 --auto-compaction-retention 0'.split(' '), ...args],
  });
  onTestFinished(async () => {
    await daemon.stop();
  });
  return daemon;
}

const RENDER = ['--confdir', '/proc/self/cwd', '--state-dir', 'state'];

/** Runs confetctl as the store's root, and returns its output. */
async function ctl(daemon: Daemon, command: string): Promise<string> {
  const result = await daemon.confetctl('--user', 'root:secret', ...command.split(' '));
  expect(result.code, `${command}\n${result.stdout}${result.stderr}`).toBe(0);
  return result.stdout;
}

async function save(archive: string): Promise<void> {
  const cwd = directoryWith(FILES);
  const daemon = await start(cwd, ...RENDER);
  const body = new URLSearchParams({ value: 'from v2' });
  await fetch(`${daemon.url}/v2/keys/old/key`, { method: 'PUT', body });
  await fetch(`${daemon.url}/v2/keys/old/empty?dir=true`, { method: 'PUT' });
  for (const command of ['user add root:secret', 'user grant-role root root', 'auth enable'])
    expect(await daemon.confetctl(...command.split(' '))).toMatchObject({ code: 0 });
  const [, lease] = (await ctl(daemon, 'lease grant 86400')).split(' ');
  for (const command of [
    'role add app',
    'role grant-permission app read /app/ --prefix',
    'user add app:hidden',
    'user grant-role app app',
    `put /leased yes --lease ${lease}`,
    'put --wait /app/port 80',
    'put --wait /app/port 8080',
    'put --wait /events/delivered 1',
  ])
    await ctl(daemon, command);
  await daemon.stop();

  // Only its saved position can tell the hook that it has missed this change.
  const store = await start(cwd, '--no-render');
  await ctl(store, 'put /events/missed 1');
  await store.stop();
  pack(cwd, archive);
}

/** Saves a host whose store was restored, and whose operator hasn't accepted the older keys yet. */
async function saveBlocked(archive: string): Promise<void> {
  const cwd = directoryWith(FILES);
  const snapshot = join(scratch(), 'snapshot.db');
  const daemon = await start(cwd, ...RENDER);
  for (const command of ['put --wait /app/port 80', `snapshot save ${snapshot}`, 'put --wait /app/port 8080'])
    expect(await daemon.confetctl(...command.split(' '))).toMatchObject({ code: 0 });
  await daemon.stop();

  rmSync(join(cwd, 'data/member'), { recursive: true });
  const restore = ['snapshot', 'restore', snapshot, '--name', 'saved', '--data-dir', join(cwd, 'data')];
  expect(await runConfetctl(restore)).toMatchObject({ code: 0 });
  const restored = await start(cwd, ...RENDER);
  await restored.process.printed(RESTORED);
  await restored.stop();
  pack(cwd, archive);
}

function pack(cwd: string, archive: string): void {
  const options = ['--owner=0', '--group=0', '--numeric-owner', '--exclude=*.log'];
  const tar = execFileSync('tar', ['-c', ...options, '.'], { cwd, maxBuffer: 2 ** 28 });
  writeFileSync(archive, brotliCompressSync(tar, { params: { [constants.BROTLI_PARAM_QUALITY]: 9 } }));
}

/** Returns a new directory with the content of an archive. */
function unpack(name: string): string {
  const cwd = scratch();
  execFileSync('tar', ['-x'], { cwd, input: brotliDecompressSync(readFileSync(join(ARCHIVES, name))) });
  return cwd;
}

if (process.env.TEST_SAVE_VERSION === '1') {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
  test(`saves the directories of ${version}`, () => save(join(ARCHIVES, `${version}.tar.br`)));
  test(`saves a blocked host of ${version}`, () => saveBlocked(join(ARCHIVES, `${version}${BLOCKED}`)));
}

const archives = readdirSync(ARCHIVES).filter((name) => name.endsWith('.tar.br'));

test.each(archives.filter((name) => !name.endsWith(BLOCKED)))(
  'the data directory and the state directory in %s keep their content',
  async (name) => {
    const cwd = unpack(name);
    const daemon = await start(cwd, ...RENDER);

    expect(await ctl(daemon, 'get /app/port')).toBe('/app/port\n8080\n');
    expect(await ctl(daemon, 'history /app/port')).toMatch(/root .* "80" → "8080"/);
    const [, lease] = (await ctl(daemon, 'lease list')).split('\n');
    expect(await ctl(daemon, `lease timetolive ${lease} --keys`)).toContain('[/leased]');

    const asApp = (key: string) => daemon.confetctl('--user', 'app:hidden', 'get', key);
    expect(await asApp('/app/port')).toMatchObject({ code: 0 });
    expect((await asApp('/leased')).stderr).toContain('permission denied');

    const headers = { authorization: `Basic ${btoa('root:secret')}` };
    const listing = await fetch(`${daemon.url}/v2/keys/old?sorted=true`, { headers });
    const nodes = [
      { key: '/old/empty', dir: true },
      { key: '/old/key', value: 'from v2' },
    ];
    expect(await listing.json()).toMatchObject({ node: { nodes } });

    await ctl(daemon, 'wait');
    expect(readFileSync(join(cwd, 'hook.log'), 'utf8')).toBe('/events/missed\n');
    // This process has reloaded nothing, so it knows of the last reload only from the file's record.
    expect(JSON.parse(await ctl(daemon, 'status --local -w json'))).toMatchObject({
      resources: [{ dest: DEST, state: 'up_to_date', reloads: 0, reload: { ok: true } }],
    });
    expect(daemon.process.output).not.toContain("can't be read");
  },
);

test.each(archives.filter((name) => name.endsWith(BLOCKED)))(
  'the host in %s stays blocked until its keys are accepted',
  async (name) => {
    const cwd = unpack(name);
    const file = (): string => readFileSync(join(cwd, 'app.conf'), 'utf8');
    const daemon = await start(cwd, ...RENDER);

    const { code, stdout, stderr } = await daemon.confetctl('wait', '--local');
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('confetctl accept --all')]);
    expect(file()).toBe('port 8080\n');

    await daemon.confetctl('accept', '--all');
    expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
    expect(file()).toBe('port 80\n');
  },
);
