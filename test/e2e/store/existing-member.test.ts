import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { confdir } from '../../support/confd-directory.ts';
import { claimPort, Daemon, scratch, spawnConfetd, waitForFile, writeFiles } from '../../support/daemon.ts';
import { PROXY_IGNORED } from '../../support/messages.ts';

const PROXY = ['--proxy=on', '--initial-cluster=b=http://127.0.0.1:1'];
const WAIT_MS = 60_000;

/**
 * Runs these commands on a single member, and returns its data directory. After `kill`, the changes are only in the
 * WAL.
 */
async function dataAfter(
  commands: readonly string[],
  end: 'stop' | 'kill',
  args: string[] = [],
): Promise<string> {
  const daemon = await Daemon.start({ args: ['--no-render', ...args] });
  for (const command of commands) expect((await daemon.confetctl(...command.split(' '))).stderr).toBe('');
  await daemon[end]();
  return daemon.dataDir;
}

/** Starts a daemon with these settings until it serves clients, and returns its log. */
async function logOfStart(dataDir: string, args: readonly string[]): Promise<string> {
  const daemon = await Daemon.spawn({ dataDir, args: ['--no-render', ...args] });
  await daemon.process.printed('serving clients', WAIT_MS);
  await daemon.stop();
  return daemon.process.output;
}

test.each(['stop', 'kill'] as const)(
  "after %s, a member with only confetd's own keys is moved aside",
  async (end) => {
    const data = await dataAfter(['put /_confetd/a 1', 'lease grant 60'], end);
    expect(await logOfStart(data, PROXY)).toContain('serving clients as a proxy');
    expect(existsSync(join(data, 'member'))).toBe(false);
    expect(readdirSync(join(data, 'member.unused'))).toContain('wal');
  },
);

test.each([
  [['put /a 1'], 'stop'],
  [['put /a 1'], 'kill'],
  [['put z 1', 'del z'], 'stop'],
  [['put /a 1', 'del /a', 'compaction --physical 3'], 'stop'],
  [['user add alice --no-password', 'user delete alice'], 'stop'],
  [['user add alice --no-password'], 'kill'],
] as const)('after %j and %s, the member is kept, and the conflict is reported', async (commands, end) => {
  const data = await dataAfter(commands, end);
  expect(await logOfStart(data, PROXY)).toContain(PROXY_IGNORED);
  expect(existsSync(join(data, 'member.unused'))).toBe(false);
});

test('the next member can use the same --wal-dir, and is kept at the next start with the same settings', async () => {
  const walDir = `--wal-dir=${scratch()}`;
  const data = await dataAfter([], 'stop', [walDir]);
  const args = [
    walDir,
    '--name=a',
    '--initial-cluster=a=http://a:2380',
    '--initial-advertise-peer-urls=http://a:2380',
  ];
  expect(await logOfStart(data, args)).toContain('moved the previous member aside');
  expect(await logOfStart(data, args)).not.toMatch(/moved the previous member aside|has no effect/);
});

test('a host that joins a cluster with the ID of its unused store runs no hook for the past', async () => {
  const cwd = scratch();
  writeFiles(cwd, { 'conf.d/h.toml': `[[hook]]\nkeys = ["/a"]\ncommand = "cat >> ${cwd}/events"\n` });
  const advertise = { client: 'http://localhost:2379', peer: 'http://localhost:2380' };
  const [first, unused] = await Promise.all([
    Daemon.start({ advertise, args: ['--no-render'] }),
    Daemon.start({ advertise, cwd, args: ['--confdir', cwd] }),
  ]);
  expect(await unused.confetctl('wait', '--local')).toMatchObject({ code: 0 });
  await unused.stop();
  for (const value of ['1', '2', '3']) await first.confetctl('put', '/a', value);

  const [a, b] = [first, unused].map(({ peerPort }) => `http://127.0.0.1:${peerPort}`);
  const [id = ''] = (await first.confetctl('member', 'list')).stdout.split(',');
  await first.confetctl('member', 'update', id, `--peer-urls=${a}`);
  expect(await first.confetctl('member', 'add', 'b', `--peer-urls=${b}`)).toMatchObject({ code: 0 });
  const joined = await Daemon.start({
    cwd,
    args: [
      `--confdir=${cwd}`,
      '--name=b',
      `--listen-peer-urls=${b}`,
      `--initial-advertise-peer-urls=${b}`,
      `--initial-cluster=default=${a},b=${b}`,
      '--initial-cluster-state=existing',
    ],
  });
  expect(await joined.confetctl('put', '--wait', '/a', '4')).toMatchObject({ code: 0 });
  expect(readFileSync(join(cwd, 'events'), 'utf8').match(/"value":"\d"/g)).toEqual(['"value":"4"']);
});

test('a member that was down while its new peer URL was recorded reports no conflict', async () => {
  let moved: readonly string[] = [];
  const cluster = await Cluster.start({ kind: 'confetd', args: () => moved });
  onTestFinished(() => cluster.close());
  const member = cluster.member('m3');
  const others = cluster.others(member);
  await member.ready();
  const id = (await cluster.idOf(member, member)).toString(16);
  const url = `http://127.0.0.1:${await claimPort()}`;
  moved = [`--listen-peer-urls=${url}`, `--initial-advertise-peer-urls=${url}`];
  const logOfRestart = async (): Promise<string> => {
    const child = member.start('existing');
    await child.printed('serving clients', WAIT_MS);
    await member.stop();
    return child.output;
  };
  await member.stop();
  expect(await logOfRestart()).toContain(`--initial-advertise-peer-urls ${url} has no effect`);

  await cluster.waitForStableLeader(others);
  const updated = await cluster.etcdctl(['member', 'update', id, `--peer-urls=${url}`], others);
  expect(updated).toMatchObject({ code: 0 });
  expect(await logOfRestart()).not.toContain('has no effect');
});

test('a daemon with another backend reports a member with data, but not an unused one', async () => {
  for (const commands of [['put /a 1'], []]) {
    const directory = confdir();
    const args = ['--backend=env', '--data-dir', await dataAfter(commands, 'stop'), '--confdir', directory];
    const daemon = spawnConfetd(args);
    await waitForFile(join(directory, 'app.out'), () => true, { timeoutMs: WAIT_MS });
    await daemon.end('SIGTERM');
    expect(daemon.output.includes('holds a member with data')).toBe(commands.length > 0);
  }
});
