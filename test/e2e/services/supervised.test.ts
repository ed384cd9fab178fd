import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { issue } from '../../support/certificates.ts';
import { claimPort, Daemon, eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { SUPERVISED_STARTED } from '../../support/messages.ts';
import { peer, peers } from '../../support/peers.ts';
import { NGINX, resourceFiles } from './proxies.ts';

/** nginx.conf belongs to the service. It includes page.conf, which names none. */
async function host(exec = '') {
  const directory = scratch();
  const port = await claimPort();
  const listen = `listen 127.0.0.1:${port} {{getv "/main/listen" "" | raw}};`;
  const main = NGINX.config(`server { ${listen} include page.conf; }`);
  const service = NGINX.service(directory).replace(' }', ', allow_restart = true }');
  mkdirSync(join(directory, 'run'));
  writeFiles(directory, {
    ...resourceFiles(directory, 'nginx.conf', main, ['/main'], `service = ${service}`),
    ...resourceFiles(directory, 'page.conf', 'return 200 "{{getv "/page" "1"}}";\n', ['/page'], ''),
    'page.conf': 'return 200 "1";\n',
    'confd.toml': exec,
    'start.sh': `${peer('nginx')} -p ${directory} -c ${directory}/nginx.conf -g 'daemon off;'\nexit $?\n`,
  });
  return {
    directory,
    args: ['--confdir', directory, '--config-file', join(directory, 'confd.toml')],
    pid: () => readFileSync(join(directory, 'run/nginx.pid'), 'utf8'),
    serves: (text: string) =>
      eventually(async () => {
        const response = await fetch(`http://127.0.0.1:${port}`, { headers: { connection: 'close' } });
        expect(await response.text()).toBe(text);
      }),
  };
}

async function supervise({ directory, args, serves }: Awaited<ReturnType<typeof host>>): Promise<Daemon> {
  const daemon = await Daemon.start({ cwd: directory, args: [...args, '--', 'sh', 'start.sh'] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  await serves('1');
  return daemon;
}

const starts = ({ process }: Daemon) => process.output.match(new RegExp(SUPERVISED_STARTED, 'g'))?.length;

describe.skipIf(!peers('nginx'))('nginx behind a supervised start script', () => {
  test('is reloaded for its service, and restarted with the script for allow_restart and for other files', async () => {
    const nginx = await host();
    const daemon = await supervise(nginx);
    const first = nginx.pid();
    expect(await daemon.confetctl('put', '--wait', '/main/listen', 'rcvbuf=64k')).toMatchObject({ code: 0 });
    expect(nginx.pid()).toBe(first);
    // Only a restart removes this option.
    expect(await daemon.confetctl('del', '--wait', '/main/listen')).toMatchObject({ code: 0, stderr: '' });
    expect(nginx.pid()).not.toBe(first);
    expect(await daemon.confetctl('put', '--wait', '/page', '2')).toMatchObject({ code: 0, stderr: '' });
    await nginx.serves('2');
    expect(await daemon.stop()).toEqual({ code: 0, signal: null });
    expect(starts(daemon)).toBe(3);
    expect(existsSync(join(nginx.directory, 'run/nginx.pid'))).toBe(false);
  });

  test('gets the reload signal instead of the script', async () => {
    const nginx = await host('[exec]\nreload_signal = "SIGHUP"\n');
    const daemon = await supervise(nginx);
    const { code, stderr } = await daemon.confetctl('put', '--wait', '/page', '2');
    expect([code, stderr]).toEqual([0, expect.stringContaining('SIGHUP to nginx')]);
    await nginx.serves('2');
    expect(starts(daemon)).toBe(1);
  });

  test.each(['', '[exec]\nreload_signal = "SIGHUP"\n'])(
    'is checked and reloaded once for a SIGHUP to confetd, unless a file is paused: %j',
    async (exec) => {
      const nginx = await host(exec);
      const { directory } = nginx;
      const port = await claimPort();
      const renew = async (name: string) => {
        const { crt, key } = await issue(name, { hosts: ['127.0.0.1'] });
        writeFiles(directory, { 'site.pem': crt + key });
      };
      const served = () =>
        new Promise((resolve, reject) => {
          const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false }, () => {
            resolve(socket.getPeerCertificate().subject.CN);
            socket.destroy();
          }).on('error', reject);
        });
      await renew('first');
      const daemon = await supervise(nginx);
      const ctl = async (...args: string[]) => (await daemon.confetctl(...args)).code;
      const tls = `; listen 127.0.0.1:${port} ssl; ssl_certificate site.pem; ssl_certificate_key site.pem`;
      expect(await ctl('put', '--wait', '/main/listen', `rcvbuf=64k${tls}`)).toBe(0);
      const pid = nginx.pid();
      const hangUp = async () => {
        const count = () => daemon.process.output.split('SIGHUP: ').length;
        const before = count();
        daemon.process.signal('SIGHUP');
        await eventually(() => expect(count()).toBeGreaterThan(before));
        return await ctl('wait', '--local');
      };

      const reloads = () => daemon.process.output.match(/nginx uses the files|SIGHUP to nginx/g)?.length ?? 0;
      const earlier = reloads();

      await renew('second');
      expect(await hangUp()).toBe(0);
      await eventually(async () => expect(await served()).toBe('second'));

      writeFiles(directory, { 'site.pem': 'broken' });
      expect([await hangUp(), await served()]).toEqual([1, 'second']);
      await daemon.process.printed('cannot load certificate');
      // confetd retries the failed check by itself. A SIGHUP would add a reload if it came after that retry.
      await renew('third');
      await eventually(async () =>
        expect([await ctl('wait', '--local'), await served()]).toEqual([0, 'third']),
      );

      await renew('fourth');
      expect(await ctl('pause', join(directory, 'page.conf'))).toBe(0);
      await hangUp();
      expect([await served(), reloads() - earlier, nginx.pid(), starts(daemon)]).toEqual([
        'third',
        2,
        pid,
        1,
      ]);

      // Only a restart would remove this option, and the service has allow_restart.
      expect(await ctl('resume', join(directory, 'page.conf'))).toBe(0);
      const config = readFileSync(join(directory, 'nginx.conf'), 'utf8');
      writeFiles(directory, { 'nginx.conf': config.replace('rcvbuf=64k', '') });
      await hangUp();
      await eventually(async () => expect(await served()).toBe('fourth'));
      expect([nginx.pid(), starts(daemon)]).toEqual([pid, 1]);
    },
  );

  test("isn't started a second time because of a PID file that is left over", async () => {
    const nginx = await host();
    writeFiles(nginx.directory, { 'run/nginx.pid': '4194303\n' });
    const daemon = await supervise(nginx);
    await daemon.process.printed(SUPERVISED_STARTED);
    expect(readFileSync(`/proc/${nginx.pid().trim()}/cmdline`, 'utf8')).toContain('daemon off');
  });

  test("a one-shot doesn't warn that nginx isn't running if a command follows", async () => {
    const { args } = await host();
    const { code, stderr } = await runConfetd(['env', '--onetime', '--strict', ...args, '--', 'true']);
    expect(code, stderr).toBe(0);
    expect(stderr).toMatch(/nginx.conf {2}created {2}\d+ lines\n/);
    expect(stderr).not.toContain('running');
  });
});

describe('a change while the supervised program is still starting', () => {
  /** The program reads its file at once, but has no handler for the signal until `finishStart` is called. */
  async function start(settings = '') {
    const directory = scratch();
    writeFiles(directory, {
      ...resourceFiles(directory, 'app.conf', '{{getv "/text" "old"}}', ['/text'], settings),
      'confd.toml': '[exec]\nreload_signal = "SIGHUP"\nkill_timeout = "1s"\nhealthy_for = "0s"\n',
      'app.sh': `cp app.conf loaded; until [ -e ready ]; do sleep 0.1; done
        trap 'cp app.conf loaded' HUP; while :; do sleep 0.1; done`,
    });
    const args = ['--confdir', directory, '--config-file', 'confd.toml', '--', 'sh', 'app.sh'];
    const daemon = await Daemon.start({ cwd: directory, args });
    onTestFinished(async () => {
      await daemon.stop();
    });
    const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
    await eventually(() => expect(read('loaded')).toBe('old'));
    const finishStart = async (): Promise<void> => {
      expect(read('app.conf')).toBe('new');
      writeFiles(directory, { ready: '' });
      await eventually(() => expect(read('loaded')).toBe('new'));
      expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
      expect(daemon.process.output).not.toContain('rejected');
    };
    return { daemon, finishStart };
  }

  test('waits for the end of the start', async () => {
    const { daemon, finishStart } = await start();
    const { stderr } = await daemon.confetctl('put', '--wait', '--timeout=4s', '/text', 'new');
    expect(stderr).toContain('4s');
    await finishStart();
  });

  test('fails after reload_cmd_timeout, but stays in place and is loaded later', async () => {
    const { daemon, finishStart } = await start('reload_cmd_timeout = "200ms"');
    const { code, stderr } = await daemon.confetctl('put', '--wait', '/text', 'new');
    expect([code, stderr]).toEqual([1, expect.stringContaining('no handler for SIGHUP')]);
    await finishStart();
  });
});
