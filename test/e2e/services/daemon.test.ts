import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { PROBE_STILL_FAILS } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { ANY, firstLineOf, reasonPattern, rejectedBy } from '../../support/reasons.ts';

/** A daemon whose resource says `service = "nginx"`, and nothing about reloads. */
describe.skipIf(peer('nginx') === undefined)('a resource with a service', () => {
  const program = peer('nginx') ?? 'nginx';
  let directory: string;
  let port: number;
  let daemon: Daemon;
  let nginx: Child;

  beforeAll(async () => {
    directory = scratch();
    port = await claimPort();
    const settings = Object.entries({
      name: 'nginx',
      config: join(directory, 'nginx.conf'),
      pid_file: join(directory, 'nginx.pid'),
      log_file: join(directory, 'error.log'),
      options: `-p ${directory} -e ${directory}/error.log`,
    }).map(([key, value]) => `${key} = "${value}"`);
    const file = (status: string, text: string): string => `worker_processes 1;
pid nginx.pid;
error_log error.log;
events {}
http {
  access_log off;
  server {
    listen 127.0.0.1:${port};
    return ${status} "${text}";
  }
}
`;
    writeFiles(directory, {
      'nginx.conf': file('200', 'hello'),
      'templates/nginx.hbs': file('{{getv "/web/status" "200"}}', '{{getv "/web/text" "hello"}}'),
      'conf.d/nginx.toml': `[template]
src = "nginx.hbs"
dest = "nginx.conf"
keys = ["/web"]
service = { ${settings.join(', ')} }
probe = { http = "http://127.0.0.1:${port}/", host = "localhost", timeout = "1s" }
`,
    });
    const config = join(directory, 'nginx.conf');
    nginx = new Child(program, ['-p', directory, '-c', config, '-g', 'daemon off;']);
    await eventually(() => fetchPage(), { what: () => nginx.output });
    daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  });
  afterAll(async () => {
    await daemon?.stop();
    if (nginx?.running) await nginx.end('SIGTERM');
  });

  const fetchPage = async (): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${port}/`, {
      headers: { connection: 'close' },
      signal: AbortSignal.timeout(2_000),
    });
    return `${response.status} ${await response.text()}`;
  };
  const put = (key: string, value: string) => daemon.confetctl('put', '--wait', '--check=false', key, value);

  test('the service has loaded the file when put --wait returns', async () => {
    expect(await put('/web/text', 'second')).toMatchObject({ code: 0, stderr: '' });
    expect(await fetchPage()).toBe('200 second');
    expect((await daemon.confetctl('status', '--local')).stdout).toContain('loaded by nginx');
  });

  test('rolls back to the last good file if the probe fails, and explains what to do', async () => {
    const { code, stderr } = await put('/web/status', '500');
    expect(code).toBe(1);
    expect(stderr).toContain(
      firstLineOf({ ...rejectedBy('nginx', 'the probe failed'), hasFailedProbe: true }),
    );
    expect(await fetchPage()).toBe('200 second');
    const why = (await daemon.confetctl('why', '--local', join(directory, 'nginx.conf'))).stdout;
    expect(why).toMatch(/^ {4}probe .*status 500 \(failed\)/m);
    expect(why).toMatch(/^ {2}restored +nginx uses the file/m);
    expect(nginx.running).toBe(true);
  });

  test('keeps the same content out after a restart, until an operator retries it', async () => {
    await daemon.stop();
    await daemon.restart();
    const status = await eventually(async () => {
      const { stdout } = await daemon.confetctl('status', '--local', '-w', 'json');
      const [file] = JSON.parse(stdout).resources;
      expect(file.state).toBe('failed');
      return file;
    });
    expect(status).toMatchObject({
      swaps: 0,
      reason: {
        code: 'ServiceRejected',
        steps: expect.arrayContaining([
          expect.objectContaining({ command: `confetctl retry ${directory}/nginx.conf` }),
        ]),
      },
    });
    expect(await put('/web/status', '500')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('until you retry it'),
    });
    const retry = await daemon.confetctl('retry', join(directory, 'nginx.conf'));
    expect(retry).toMatchObject({ code: 0, stdout: expect.stringContaining('retrying: ') });
    expect((await daemon.confetctl('wait', '--local')).code).toBe(1);
    expect((await put('/web/status', '201')).code).toBe(0);
    expect(await fetchPage()).toBe('201 second');
  });

  test('a change is unverified, and not said to be loaded, if the probe already failed before it', async () => {
    await put('/web/status', '200');
    await daemon.stop();
    const resource = readFileSync(join(directory, 'conf.d/nginx.toml'), 'utf8');
    const misdirected = resource.replace(`127.0.0.1:${port}`, `127.0.0.1:${await claimPort()}`);
    writeFiles(directory, { 'conf.d/nginx.toml': misdirected });
    await daemon.restart();
    expect(await put('/web/text', 'unproven')).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(
        reasonPattern({ code: 'Unverified', service: 'nginx', detail: `${ANY} ${PROBE_STILL_FAILS}` }),
      ),
    });
    expect(await fetchPage()).toBe('200 unproven');
    const { code, stdout } = await daemon.confetctl('status', '--local');
    expect([code, stdout]).toEqual([0, expect.stringContaining('unverified')]);
    expect(stdout).not.toContain('loaded');
  });
});
