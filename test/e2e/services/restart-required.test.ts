import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { exportedProblems } from '../../support/metrics.ts';
import { reasonText } from '../../support/reasons.ts';

const notInEffect = (detail: string): string =>
  reasonText({ code: 'RestartRequired', service: 'app', detail });

/** A service that adds the lines of its file to its state at each reload, and forgets them only when it is restarted. */
const SERVICE = `cd "$(dirname "$0")"
trap 'cat app.conf >> state; echo loaded >> app.log' HUP
cat app.conf > state
echo loaded >> app.log
echo $$ > app.pid
while sleep 0.05; do :; done
`;

let directory: string;
let daemon: Daemon;
let service: Child;

const path = (name: string): string => join(directory, name);
const put = (text: string) => daemon.confetctl('put', '--wait', '--check=false', '/users', text);

async function startService(): Promise<void> {
  service = new Child('sh', [path('app.sh')]);
  await eventually(() => expect(Number(readFileSync(path('app.pid'), 'utf8'))).toBe(service.pid));
}

async function status() {
  const { stdout } = await daemon.confetctl('status', '--local', '-w', 'json');
  return JSON.parse(stdout).resources[0];
}

beforeAll(async () => {
  directory = scratch();
  writeFiles(directory, {
    'app.sh': SERVICE,
    'app.conf': 'alice\n',
    'templates/app.hbs': '{{{getv "/users" "alice"}}}\n',
    'services/app.toml': `programs = ["sh"]
reload_signal = "SIGHUP"
proof = { log = "^loaded", timeout = "3s" }
healthy_for = "0s"
compare_cmd = "! grep -vxFf {{dest}} {{previous}} | grep -xFf ${path('state')}"
settings = { config = "${path('app.conf')}", pid_file = "${path('app.pid')}", log_file = "${path('app.log')}" }
`,
    'conf.d/app.toml': `[template]
src = "app.hbs"
dest = "app.conf"
keys = ["/users"]
service = "app"
min_reload_interval = "0s"
probe = { command = "! grep -q bad ${path('state')}", timeout = "2s" }
`,
  });
  await startService();
  daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
});
afterAll(async () => {
  await daemon?.stop();
  if (service?.running) await service.end('SIGTERM');
});

test("a change that the service doesn't take is not in effect until it is restarted", async () => {
  expect(await put('alice\nbob')).toMatchObject({ code: 0, stderr: '' });
  expect(await put('bob')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(notInEffect('alice')),
  });
  expect(readFileSync(path('app.conf'), 'utf8')).toBe('bob\n');
  await eventually(() => expect(daemon.process.output).toContain(notInEffect('alice')));

  await daemon.stop();
  await daemon.restart();
  await eventually(async () =>
    expect(await status()).toMatchObject({ state: 'failed', reason: { code: 'RestartRequired' } }),
  );
  const why = (await daemon.confetctl('why', '--local', path('app.conf'))).stdout;
  expect(why).toMatch(/^ {2}app +does not run with the file.*: alice$/m);
  expect(why).toMatch(/^ {4}compare +alice \(failed\)/m);

  await service.end('SIGTERM');
  await startService();
  await eventually(async () => expect(await status()).toMatchObject({ state: 'up_to_date' }));
});

test("so is a rollback that it doesn't take", async () => {
  const { code, stderr } = await put('bob\nbad');
  expect([code, stderr]).toEqual([
    1,
    expect.stringContaining(`rolled back, but that is ${notInEffect('bad')}`),
  ]);
  // The keys match the file again, but the service still doesn't.
  expect(await put('bob')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(notInEffect('bad')),
  });
  expect(await exportedProblems(daemon.endpoint)).toContainEqual(
    expect.stringContaining(' RestartRequired '),
  );
});
