// A quick test of the guide's commands, in namespaces. test/nightly/kubernetes/ runs its manifest under a real kubelet.
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { Child } from '../../support/child.ts';
import { childrenOf } from '../../support/container.ts';
import { eventually, scratch } from '../../support/daemon.ts';
import { canEnterMachine } from '../../support/new-machine.ts';
import { peers } from '../../support/peers.ts';
import { CONFETD } from '../../support/programs.ts';
import { Backend } from '../fleet/balancers.ts';
import { Reader } from './reader.ts';

test.skipIf(!canEnterMachine() || !peers('nginx'))(
  'a sidecar reloads the nginx of another container, and leaves after it',
  async () => {
    const reader = await Reader.open('containers: A sidecar for nginx in Kubernetes', [8080]);
    const store = await reader.startDaemon(['--no-render']);
    const [deployment] = parseAllDocuments(readFileSync(join(reader.directory, 'web.yaml'), 'utf8'));
    const { initContainers, containers } = deployment?.toJS().spec.template.spec ?? {};
    const volume = scratch();
    chmodSync(volume, 0o755);

    // The containers share their processes and the volume, and each has its own mounts.
    const namespaces = ['--pid', '--fork', '--kill-child', '--mount-proc'];
    const pod = new Child('unshare', [...namespaces, 'sh', '-c', 'echo ready; exec sleep infinity']);
    await pod.printed('ready');
    const start = ({ command: [program = '', ...args] }: { command: readonly string[] }): Child => {
      const enter = [`--pid=/proc/${pod.pid}/ns/pid_for_children`, 'unshare', '--mount-proc'];
      const script = `mount -t tmpfs none /srv; mount --mkdir --bind ${volume} /srv/nginx; exec "$@"`;
      const words = [...(program === 'confetd' ? CONFETD : [program]), ...args];
      // This store needs no certificate. containers.test.ts uses the guide's variables.
      const env = { CONFETD_CONFDIR: reader.directory, CONFETD_NAME: 'web-1', CONFETD_NODE: store.endpoint };
      return new Child('nsenter', [...enter, 'sh', '-ec', script, 'sh', ...words], { env });
    };
    const [, stopSignal] = /^STOPSIGNAL (\w+)/m.exec(reader.block('image')) ?? [];
    const stop = async ({ pid, exited }: Child): Promise<void> => {
      for (const child of childrenOf(pid)) process.kill(child, stopSignal);
      await exited;
    };

    const firstRender = start(initContainers[0]);
    expect((await firstRender.exited).code, firstRender.output).toBe(0);
    const sidecar = start(initContainers[1]);
    await eventually(async () =>
      expect(await store.confetctl('wait', '--hosts=web-1')).toMatchObject({ code: 0 }),
    );
    const nginx = start(containers[0]);
    const [, port] = /listen (\d+)/.exec(readFileSync(join(volume, 'nginx.conf'), 'utf8')) ?? [];
    const get = async () =>
      await (await fetch(`http://127.0.0.1:${port}`, { headers: { connection: 'close' } })).text();
    await eventually(async () => expect(await get()).toContain('502'));

    const { address } = await Backend.start();
    expect(await store.confetctl('put', '--wait', '--strict', '/web/a', address)).toMatchObject({ code: 0 });
    expect(await get()).toBe('well');

    await stop(nginx);
    await stop(sidecar);
    expect(sidecar.output).toContain('this host has left');
  },
);
