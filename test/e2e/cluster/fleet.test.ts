import { afterAll, beforeAll, expect, test } from 'vitest';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { checkFailed } from '../../support/reasons.ts';

const directories = new Map<string, string>();
let cluster: Cluster;

/** Creates a host's configuration directory. Only the check on m3 rejects the value `odd`. */
function createConfdir(name: string): string {
  const directory = scratch();
  directories.set(name, directory);
  const check =
    name === 'm3' ? "if grep -q odd {{.src}}; then echo 'odd is unknown'; exit 1; fi" : 'true {{.src}}';
  writeFiles(directory, {
    'templates/web.tmpl': 'web {{getv "/web" ""}}\n{{range ls "/"}}{{.}} {{end}}\n',
    'conf.d/web.toml': `[template]
src = "web.tmpl"
dest = "${directory}/web.conf"
keys = ["/web"]
check_cmd = "${check}"
`,
  });
  return directory;
}

beforeAll(async () => {
  for (const name of ['m1', 'm2', 'm3']) createConfdir(name);
  const args = (name: string) => ['--confdir', directories.get(name) ?? ''];
  cluster = await Cluster.start({ kind: 'confetd', renders: true, args });
}, CLUSTER_TEST_TIMEOUT_MS);

afterAll(() => cluster?.close());

const ctl = (...words: readonly string[]) =>
  confetctl(['--endpoints', cluster.members[0]?.endpoint ?? '', ...words]);

test(
  'any host can report which revision every host has applied',
  async () => {
    await eventually(
      async () => expect((await ctl('status')).stdout.match(/^up to date m\d/gm)).toHaveLength(3),
      { timeoutMs: 30_000, what: () => cluster.output },
    );
    expect(await ctl('put', '--wait', '/web', '1')).toMatchObject({
      exitCode: 0,
      stdout: 'OK\nm1  up to date\nm2  up to date\nm3  up to date\n',
    });
    // Unrelated keys and the reports themselves affect no file.
    await ctl('put', '/other', '1');
    expect(await ctl('wait')).toMatchObject({ exitCode: 0 });

    const rejected = await ctl('put', '--wait', '/web', 'odd');
    expect(rejected).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(
        /^OK\nm1 {2}up to date\nm2 {2}up to date\nm3 {2}failed: \S+\/web\.conf\n$/,
      ),
      stderr: expect.stringContaining("is stored, but 1 of 3 hosts hasn't applied it"),
    });
    const why = (await ctl('why', 'm3')).stdout;
    expect(why).toMatch(/^host m1.*\n\S+\/web\.conf failed on m3\n/s);
    expect(why).toContain(`    ${checkFailed('exit 1: odd is unknown')}\n`);
    expect(why).toMatch(/confetctl rollback \/web --revision .*confetctl retry \S+ --hosts m3 /s);
  },
  CLUSTER_TEST_TIMEOUT_MS,
);

/** Runs the line that a status suggests for removing a member. */
async function removeAsSuggested(status: string): Promise<void> {
  for (const command of (/confetctl member remove .*/.exec(status)?.[0] ?? 'confetctl missing').split(' && '))
    expect(await confetctl(command.split(' ').slice(1))).toMatchObject({ exitCode: 0 });
}

test(
  'a learner that has never started is shown, and fails no wait',
  async () => {
    await cluster.add('m4', cluster.member('m1'), true);
    expect(await ctl('put', '--wait', '--strict', '/web', '2')).toMatchObject({ exitCode: 0, stderr: '' });
    const { stdout } = await ctl('status');
    expect(stdout).toMatch(/^error: the learner at \S+ was added, but has never\sstarted/);
    await removeAsSuggested(stdout);
  },
  CLUSTER_TEST_TIMEOUT_MS,
);

test(
  'a stopped member fails strict waits and drains until it is forgotten, and the status even then',
  async () => {
    await cluster.member('m2').stop();
    const strictWait = () => ctl('wait', '--strict', '--timeout=1s');
    expect(await ctl('status')).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/^stopped +m2$/m),
    });
    expect(await ctl('wait')).toMatchObject({ exitCode: 0 });
    expect(await strictWait()).toMatchObject({ exitCode: 1, stdout: expect.stringMatching(/^m2 +stopped/m) });

    // Ends the report as --report-ttl would.
    const lease =
      /"lease":(\d+)/.exec((await ctl('get', '/_confetd/hosts/m2', '-w', 'json')).stdout)?.[1] ?? '';
    expect(await ctl('lease', 'revoke', BigInt(lease).toString(16))).toMatchObject({ exitCode: 0 });
    for (const result of await Promise.all([
      ctl('status'),
      strictWait(),
      ctl('wait', '--drain=10.0.0.1:80', '--timeout=1s'),
    ]))
      expect(result).toMatchObject({
        exitCode: 1,
        stdout: expect.stringMatching(/OFFLINE +m2|m2 .*offline/),
      });
    expect(await ctl('wait', '--strict', '--hosts', '!m2')).toMatchObject({ exitCode: 0 });

    expect(await ctl('forget', 'm1')).toMatchObject({ exitCode: 1 });
    expect(await ctl('forget', 'm2')).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining('member remove'),
    });
    expect(await ctl('wait', '--drain=10.0.0.1:80')).toMatchObject({
      stderr: expect.stringMatching(/not counted.*m2/),
    });
    expect(await ctl('status')).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/^error: member m2 is down/),
    });
  },
  CLUSTER_TEST_TIMEOUT_MS,
);

test(
  'without a majority, every command names the missing members',
  async () => {
    await cluster.member('m3').kill();
    const v3 = [
      'status',
      'why',
      'put /a 1',
      'get /a',
      'member list',
      'endpoint health',
      'wait --timeout=1s',
      'wait --local --timeout=1s',
      'put --wait /a 1',
    ];
    const commands = [
      ...v3.map((command) => `${command} --command-timeout=1s`),
      'set /a 1 --total-timeout=1s',
      'cluster-health',
    ];
    await Promise.all(
      commands.map(async (command) => {
        const { exitCode, stdout, stderr } = await ctl(...command.split(' '));
        expect.soft(exitCode, command).not.toBe(0);
        expect.soft(stdout + stderr, command).toContain("the cluster has no majority: m1 can't reach m2, m3");
      }),
    );
    const source = ['--backend', 'etcdv3', '--node', cluster.member('m1').endpoint];
    const preview = await runConfetd([
      'render',
      '--diff',
      '--confdir',
      directories.get('m1') ?? '',
      ...source,
    ]);
    expect(preview.stderr).toContain('no leader; keys can be read only while a majority');
  },
  CLUSTER_TEST_TIMEOUT_MS,
);
