import { afterAll, beforeAll, expect, test } from 'vitest';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.js';
import { confetctl } from '../../support/confetctl.js';
import { eventually, scratch, writeFiles } from '../../support/daemon.js';
import { checkFailed } from '../../support/reasons.js';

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
    expect(why).toMatch(/^host m1.*\n\S+\/web\.conf failed on m3\n/);
    expect(why).toContain(`    ${checkFailed('exit 1: odd is unknown')}\n`);
    expect(why).toMatch(/confetctl rollback \/web --revision .*confetctl retry \S+ --hosts m3 /s);
  },
  CLUSTER_TEST_TIMEOUT_MS,
);

test(
  'a host that was stopped stays in the list until it is removed',
  async () => {
    await cluster.member('m2').stop();
    expect((await ctl('status')).stdout).toMatch(/^stopped +m2$/m);
    expect(await ctl('forget', 'm1')).toMatchObject({ exitCode: 1 });
    expect(await ctl('forget', 'm2')).toMatchObject({ exitCode: 0 });
    expect((await ctl('status')).stdout).not.toContain('m2');
  },
  CLUSTER_TEST_TIMEOUT_MS,
);
