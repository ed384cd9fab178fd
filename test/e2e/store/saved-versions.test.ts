// Every later version must open the directories of a released one: see test/support/fixtures/versions/README.md.
import { cpSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import {
  type Daemon,
  eventually,
  runConfetctl,
  scratch,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import {
  adoptDefaultDirectory,
  archivesOf,
  CHECKOUT,
  FIRST_RELEASE,
  HERE,
  journalsIn,
  RENDER,
  saveVersion,
  spawnHost,
  startMembers,
  startSingle,
  unpack,
} from '../../support/saved-versions.ts';

const { TEST_SAVE_VERSION, TEST_SAVE_BUILD = '.' } = process.env;
if (TEST_SAVE_VERSION !== undefined)
  test(
    `saves the directories of ${TEST_SAVE_VERSION}`,
    () => saveVersion(TEST_SAVE_BUILD, TEST_SAVE_VERSION),
    300_000,
  );

/** Runs confetctl, expects success, and returns the output. */
async function ctl(daemon: Daemon, command: string): Promise<string> {
  const result = await daemon.confetctl(...command.split(' '));
  expect(result.code, `${command}\n${result.stdout}${result.stderr}`).toBe(0);
  return result.stdout;
}

const asRoot = (daemon: Daemon, command: string): Promise<string> =>
  ctl(daemon, `--user root:secret ${command}`);

const read = (cwd: string, name: string): string => readFileSync(join(cwd, name), 'utf8');

/** Warnings that aren't about what was stored, but about the machine, such as its load or which member it starts first. */
const OF_THE_MACHINE =
  /renders files as root|no leader|leader was suspended|disk takes very long|nothing is listening there/;

/** The warnings and errors that these processes have logged. */
function warningsOf(...processes: readonly Child[]): string[] {
  return processes
    .flatMap(({ output }) => output.split('\n'))
    .filter(
      (line) =>
        /"level":"(warn|error|fatal)|]: (WARNING|ERROR|FATAL) /.test(line) && !OF_THE_MACHINE.test(line),
    );
}

async function expectV2Keys(daemon: Daemon, headers: Record<string, string> = {}): Promise<void> {
  const listing = await fetch(`${daemon.url}/v2/keys/old?sorted=true`, { headers });
  const nodes = [
    { key: '/old/empty', dir: true },
    { key: '/old/key', value: 'from v2' },
  ];
  expect(await listing.json()).toMatchObject({ node: { nodes } });
}

describe.each(archivesOf('single'))('the single member in %s', (name) => {
  test('keeps the content of its data directory and its state directory', async () => {
    const cwd = unpack(name);
    const daemon = await startSingle(cwd, RENDER);

    expect(await asRoot(daemon, 'get /app/port')).toBe('/app/port\n8080\n');
    expect(await asRoot(daemon, 'history /app/port')).toMatch(/root .* "80" → "8080"/);
    const [, lease] = (await asRoot(daemon, 'lease list')).split('\n');
    expect(await asRoot(daemon, `lease timetolive ${lease} --keys`)).toContain('[/leased]');

    const asApp = (key: string) => daemon.confetctl('--user', 'app:hidden', 'get', key);
    expect(await asApp('/app/port')).toMatchObject({ code: 0 });
    expect((await asApp('/leased')).stderr).toContain('permission denied');
    await expectV2Keys(daemon, { authorization: `Basic ${btoa('root:secret')}` });

    await asRoot(daemon, 'wait');
    expect(read(cwd, 'hook.log')).toBe('/events/missed\n');
    // This process has reloaded nothing, so it knows of the last reload only from the file's record.
    expect(JSON.parse(await asRoot(daemon, 'status --local -w json'))).toMatchObject({
      resources: [{ dest: `${HERE}/app.conf`, state: 'up_to_date', reloads: 0, reload: { ok: true } }],
    });
    expect(warningsOf(daemon.process)).toEqual([]);
  });

  test('renders with its saved configuration if the template is broken', async () => {
    const cwd = unpack(name);
    writeFiles(cwd, { 'templates/app.hbs': 'port {{app.port\n' });
    const daemon = await startSingle(cwd, RENDER);

    await asRoot(daemon, 'put /app/port 443');
    await waitForFile(join(cwd, 'app.conf'), (text) => text === 'port 443\n', {
      what: () => daemon.process.output,
    });
    expect(warningsOf(daemon.process).filter((line) => !line.includes('app.hbs'))).toEqual([]);
  });
});

test.each(archivesOf('blocked'))('the host in %s stays blocked until its keys are accepted', async (name) => {
  const cwd = unpack(name);
  const daemon = await startSingle(cwd, RENDER);

  const { code, stdout, stderr } = await daemon.confetctl('wait', '--local');
  expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('confetctl accept --all')]);
  expect(read(cwd, 'app.conf')).toBe('port 8080\n');

  await daemon.confetctl('accept', '--all');
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
  expect(read(cwd, 'app.conf')).toBe('port 80\n');
  expect(
    warningsOf(daemon.process).filter((line) => !/was restored|may have missed changes/.test(line)),
  ).toEqual([]);
});

describe.each(archivesOf('default'))('the default state directory in %s', (name) => {
  test.each([FIRST_RELEASE, 'releases/2'])(
    "keeps records, a pause and a hook's progress for %s",
    async (confdir) => {
      const cwd = unpack(name);
      adoptDefaultDirectory(cwd);
      cpSync(join(cwd, FIRST_RELEASE), join(cwd, 'releases/2'), { recursive: true });
      const store = await startSingle(cwd, ['--no-render']);
      const host = spawnHost(cwd, store, CHECKOUT, confdir);
      const what = (): string => host.output;
      await waitForFile(join(cwd, 'app.conf'), (text) => text === 'port 8080\n', { what });
      await eventually(() => ctl(store, 'put --wait /events/new 1'), { what });
      expect(read(cwd, 'hook.log')).toMatch(/^\/events\/missed\n(\/events\/new\n)+$/);
      await eventually(() => expect(existsSync(join(cwd, 'bob.conf'))).toBe(false), { what });
      expect([read(cwd, 'alice.conf'), read(cwd, 'paused.conf')]).toEqual(['user alice\n', 'port 80\n']);
      expect(warningsOf(host).filter((line) => !line.includes('paused by'))).toEqual([]);
    },
  );
});

/** Compares a store with `keys.json`, the list of all keys that the saved build has printed, and with what it lacks. */
async function expectSavedStore(store: Daemon, cwd: string): Promise<void> {
  const { header, kvs } = JSON.parse(read(cwd, 'keys.json'));
  const found = JSON.parse(await ctl(store, `get / --prefix --rev ${header.revision} -w json`));
  expect(found.kvs).toEqual(kvs);
  const keys = (kvs as { key: string }[]).map(({ key }) => atob(key));
  expect(keys).toContainEqual(expect.stringMatching(/^\/_confetd\/.*edge/));

  expect(await ctl(store, 'history /app/port')).toContain('"80" → "8080"');
  expect(await ctl(store, 'get /deleted --rev 3')).toBe('/deleted\n2\n');
  expect((await store.confetctl('get', '/deleted', '--rev', '2')).stderr).toContain('has been compacted');
  const [, lease] = /"lease":(\d+)/.exec(await ctl(store, 'get /leased -w json')) ?? [];
  const leaseId = BigInt(lease ?? 0).toString(16);
  expect(await ctl(store, `lease timetolive ${leaseId} --keys`)).toMatch(/TTL\(86400s\).*\[\/leased]/);
  expect(await ctl(store, 'user get app')).toContain('Roles: app');
  expect(await ctl(store, 'role get app')).toContain('prefix /app/');
  await expectV2Keys(store);
}

test.each(archivesOf('cluster'))(
  'the cluster in %s keeps its keys, and its host resumes its work',
  async (name) => {
    const cwd = unpack(name);
    const members = await startMembers(cwd);
    const [a] = members;
    // The host hasn't started yet, so only its stored report can name it. On a busy machine, the report's lease may expire.
    const { stdout } = await a.confetctl('status');
    if ((await ctl(a, 'get /_confetd/hosts/edge')) !== '') expect(stdout).toContain('edge');
    for (const member of members) await expectSavedStore(member, cwd);

    const host = spawnHost(cwd, a);
    const what = (): string => host.output;
    const sortedLines = (text: string): string => text.trim().split('\n').sort().join(' ');
    await waitForFile(join(cwd, 'reloads.log'), (text) => sortedLines(text) === 'due swapped', { what });
    await eventually(() => ctl(a, 'put --wait /events/3 3'), { what });
    expect(read(cwd, 'hook.log')).toBe('/events/1\n/events/2\n/events/delivered\n/events/3\n');
    for (const file of ['app', 'due', 'swapped']) expect(read(cwd, `${file}.conf`)).toBe('port 8080\n');
    expect(read(cwd, 'paused.conf')).toBe('edited by hand\n');
    expect(warningsOf(host).filter((line) => !line.includes('paused by'))).toEqual([]);

    await ctl(a, `resume ${HERE}/paused.conf --hosts edge`);
    await ctl(a, 'wait');
    expect(read(cwd, 'paused.conf')).toBe('port 8080\n');
    expect(sortedLines(read(cwd, 'reloads.log'))).toBe('due paused swapped');

    expect(journalsIn(cwd)).toEqual([]);
    expect(warningsOf(...members.map(({ process }) => process))).toEqual([]);

    const restored = scratch();
    const restore = [
      'snapshot',
      'restore',
      join(cwd, 'snapshot.db'),
      '--name',
      'saved',
      '--data-dir',
      'data',
    ];
    expect(await runConfetctl(restore, { cwd: restored })).toMatchObject({ code: 0 });
    const store = await startSingle(restored, ['--no-render']);
    await expectSavedStore(store, cwd);
    expect(warningsOf(store.process)).toEqual([]);
  },
);
