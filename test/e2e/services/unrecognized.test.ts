// A service that runs under another name, or that confetd can't find, isn't stopped, and gets no second instance.

import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { CAN_ISOLATE } from '../../support/isolated-host.ts';
import { peer } from '../../support/peers.ts';
import { processesIn, startAnsweringProxy } from './answering-proxy.ts';
import { HAPROXY, NGINX, type ProxyKind } from './proxies.ts';

const argumentsOf = ({ name }: ProxyKind, directory: string): string[] =>
  name === 'nginx'
    ? ['-p', directory, '-c', `${directory}/nginx.conf`, '-g', 'daemon off;']
    : [
        '-W',
        '-S',
        `${directory}/master.sock`,
        '-p',
        `${directory}/haproxy.pid`,
        '-f',
        `${directory}/haproxy.cfg`,
      ];

/** Runs a copy of the proxy's program. `title` replaces "nginx" in the titles of its processes, and is as long. */
function renamed(kind: ProxyKind, name: string, title = 'nginx'): ProxyKind {
  return {
    ...kind,
    start(directory) {
      for (const subdirectory of ['run', 'bin']) mkdirSync(`${directory}/${subdirectory}`);
      const program = readFileSync(peer(kind.name) ?? '', 'latin1').replaceAll('nginx: \0', `${title}: \0`);
      writeFileSync(`${directory}/bin/${name}`, program, { encoding: 'latin1', mode: 0o755 });
      return new Child(`${directory}/bin/${name}`, argumentsOf(kind, directory));
    },
  };
}

describe.skipIf(peer('nginx') === undefined)('nginx', () => {
  test.each([
    ['openresty', 'nginx'],
    ['angie', 'angie'],
  ])('is reloaded under the name %s', async (name, title) => {
    const nginx = await startAnsweringProxy(renamed(NGINX, name, title));
    expect(readFileSync(`/proc/${nginx.master.pid}/cmdline`, 'utf8')).toContain(`${title}: master process`);
    expect(await nginx.change('--strict')).toMatchObject({ code: 0 });
    expect(await nginx.answers()).toEqual(['new']);
    // With `reuseport`, a second nginx would have started, and replaced the PID file.
    expect(await nginx.nginxMaster()).toBe(nginx.master.pid);
  });

  test('is reloaded, and its warnings are read, if `program` is a path with another name', async () => {
    const nginx = await startAnsweringProxy({
      ...renamed(NGINX, 'tengine'),
      service: (directory) =>
        NGINX.service(directory).replace(/ }$/, `, program = "${directory}/bin/tengine" }`),
    });
    expect(await nginx.change('--strict')).toMatchObject({ code: 0, stderr: '' });
    expect(await nginx.answers()).toEqual(['new']);
    expect(await nginx.nginxMaster()).toBe(nginx.master.pid);

    const duplicateType = 'new"; gzip_types "text/html';
    const { code, stdout } = await nginx.daemon.confetctl(
      'put',
      '--check',
      '--strict',
      '/main/text',
      duplicateType,
    );
    expect([code, stdout]).toEqual([1, expect.stringContaining('nginx warns')]);
  });
});

for (const kind of [NGINX, HAPROXY]) {
  describe.skipIf(peer(kind.name) === undefined)(`${kind.name} that serves its port`, () => {
    /** Runs the proxy with its own PIDs, and with a copy of the directory, so that confetd sees no PID file. */
    const inContainer: ProxyKind = {
      ...kind,
      start(directory) {
        mkdirSync(`${directory}/run`);
        const script = `mount -t tmpfs none "$PWD"; cp ${kind.file} "$PWD"; cd "$PWD"; mkdir run; exec "$@"`;
        const namespaces = ['--pid', '--fork', '--mount-proc', '--kill-child'];
        const command = [peer(kind.name) ?? '', ...argumentsOf(kind, directory)];
        const unshare = ['unshare', ...namespaces, 'sh', '-ec', script, 'sh', ...command];
        // unshare ignores SIGTERM, with which the proxy is ended after the test.
        const killable = `trap 'kill -KILL $!' TERM; "$@" & wait`;
        return new Child('sh', ['-c', killable, 'sh', ...unshare], { cwd: directory });
      },
    };

    test.for([
      ['under an unknown name', renamed(kind, 'balancer')],
      ['from a container that shares no PID file', inContainer],
    ] as const)('%s is not taken for stopped, and gets no second instance', async ([, hidden], { skip }) => {
      skip(hidden === inContainer && !CAN_ISOLATE);
      const proxy = await startAnsweringProxy(hidden);
      const program = realpathSync(peer(kind.name) ?? '');
      const instances = () => processesIn(proxy.directory).filter((found) => found.program === program);
      const before = instances();

      const { code, stdout, stderr } = await proxy.change('--strict');
      expect(instances()).toEqual(before);
      expect(stdout + stderr).not.toMatch(/isn't running|crashed|rejected/);
      expect(JSON.stringify(await proxy.status())).not.toContain('NotRunning');
      const answers = await proxy.answers();
      expect(answers).toEqual(code === 0 ? ['new'] : [expect.stringMatching(/^(old|new)$/)]);
    });
  });
}
