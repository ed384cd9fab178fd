import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { Daemon, scratch, writeFiles } from '../../support/daemon.ts';

async function notifySocket(path: string): Promise<Child> {
  const socket = new Child('test/support/notify-socket.pl', [path]);
  await socket.printed('listening\n');
  return socket;
}

test("notifies systemd of readiness after the first render, of liveness and of shutdown; commands don't inherit the socket", async () => {
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.hbs': 'text\n',
    'conf.d/a.toml': `[template]\nsrc = "a.hbs"\ndest = "${directory}/a.out"\nreload_cmd = "env > ${directory}/environment"\n`,
  });
  const env = { NOTIFY_SOCKET: join(directory, 'notify'), WATCHDOG_USEC: '200000' };
  const systemd = await notifySocket(env.NOTIFY_SOCKET);
  const daemon = await Daemon.start({ args: ['--confdir', directory], env });
  await systemd.printed('READY=1 STATUS=files: 1 written\n', 60_000);
  expect(readFileSync(join(directory, 'a.out'), 'utf8')).toBe('text\n');
  await systemd.printed(/READY=1.*\n(?:.*\n)*WATCHDOG=1\nWATCHDOG=1\n/);
  expect(readFileSync(join(directory, 'environment'), 'utf8')).not.toMatch(/NOTIFY_SOCKET|WATCHDOG_USEC/);
  expect(readFileSync(`/proc/${daemon.process.pid}/comm`, 'utf8')).toBe('confetd\n');
  await systemd.printed('STATUS=files: 1 up to date ERRNO=0\n');
  writeFiles(directory, { 'templates/a.hbs': '{{getv "/missing"}}\n' });
  await systemd.printed('STATUS=files: 1 failed ERRNO=0\n');
  expect((await daemon.stop()).code).toBe(0);
  await systemd.printed('STOPPING=1\n');
});

test('a template that runs within its timeout feeds the watchdog, and status names it', async () => {
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.tmpl': '{{$n := atoi (getv "/n" "1")}}{{range seq 1 $n}}{{range seq 1 $n}}{{end}}{{end}}',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${directory}/a.out"\nrender_timeout = "5m"\n`,
  });
  const env = { NOTIFY_SOCKET: join(directory, 'notify'), WATCHDOG_USEC: '200000' };
  const systemd = await notifySocket(env.NOTIFY_SOCKET);
  const daemon = await Daemon.start({ args: ['--confdir', directory], env });
  await systemd.printed('READY=1', 60_000);
  await daemon.confetctl('put', '/n', '90000');
  const status = async (): Promise<string> =>
    (await daemon.confetctl('status', '--command-timeout', '1m')).stderr;
  await expect.poll(status, { timeout: 60_000 }).toContain('the slow template a.tmpl is running');
  const keepAlives = (): number => systemd.stdout.split('WATCHDOG=1').length;
  const before = keepAlives();
  await expect.poll(keepAlives, { timeout: 30_000 }).toBeGreaterThan(before + 1);
  await daemon.kill();
});

test('without a renderer, is ready once it serves clients; without a watchdog, sends no keep-alives', async () => {
  // A socket in the abstract namespace, as in some containers.
  const env = { NOTIFY_SOCKET: `@${scratch()}` };
  const systemd = await notifySocket(env.NOTIFY_SOCKET);
  const daemon = await Daemon.start({ args: ['--no-render'], env });
  await systemd.printed('READY=1');
  await daemon.stop();
  await systemd.printed('STOPPING=1\n');
  expect(systemd.stdout).toBe(
    'listening\nSTATUS=started ERRNO=0\nREADY=1 STATUS=serving clients\nSTOPPING=1\n',
  );
});
