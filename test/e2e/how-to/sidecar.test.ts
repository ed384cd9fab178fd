import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { Child } from '../../support/child.js';
import { Daemon, eventually, scratch } from '../../support/daemon.js';
import { canEnterMachine } from '../../support/new-machine.js';
import { peers } from '../../support/peers.js';
import { CONFETD } from '../../support/programs.js';
import { Reader } from './reader.js';

interface Container {
  readonly command: readonly string[];
  readonly volumeMounts: readonly [{ readonly mountPath: string }];
}

interface PodSpec {
  readonly shareProcessNamespace: boolean;
  readonly initContainers: readonly Container[];
  readonly containers: readonly [nginx: Container, confetd: Container];
}

const NEW_NAMESPACES = ['--pid', '--fork', '--kill-child', '--mount-proc'];

/** Runs the page's pod as a kubelet would: each container has its own mounts, and by default its own processes. */
async function startPod(overrides: Partial<PodSpec> = {}) {
  const reader = await Reader.open('sidecar', [8080]);
  const store = await Daemon.start({ args: ['--no-render'] });
  onTestFinished(async () => {
    await store.stop();
  });
  const manifest = readFileSync(join(reader.directory, 'pod.yaml'), 'utf8');
  const spec: PodSpec = { ...parse(manifest.replaceAll('etcd:2379', store.endpoint)).spec, ...overrides };
  const volume = scratch();
  chmodSync(volume, 0o755);

  const children: Child[] = [];
  onTestFinished(async () => {
    await Promise.all(children.map((child) => child.end('SIGKILL')));
  });
  const start = (program: string, args: readonly string[]): Child => {
    const child = new Child(program, args, { env: { CONFETD_CONFDIR: reader.directory } });
    children.push(child);
    return child;
  };
  const pause = start('unshare', [...NEW_NAMESPACES, 'sh', '-c', 'echo ready; exec sleep infinity']);
  await pause.printed('ready');
  const run = ({ command: [program = '', ...args], volumeMounts: [{ mountPath }] }: Container): Child => {
    const script = `mount -t tmpfs none /srv; mkdir ${mountPath}; mount --bind ${volume} ${mountPath}; exec "$@"`;
    const words = program === 'confetd' ? CONFETD : [program];
    const inside = ['sh', '-ec', script, 'sh', ...words, ...args];
    const enter = [`--pid=/proc/${pause.pid}/ns/pid_for_children`, 'unshare', '--mount-proc'];
    return spec.shareProcessNamespace
      ? start('nsenter', [...enter, ...inside])
      : start('unshare', [...NEW_NAMESPACES, ...inside]);
  };

  for (const init of spec.initContainers.map(run)) expect((await init.exited).code, init.output).toBe(0);
  const [nginx, confetd] = spec.containers;
  // In this order, nginx writes its PID file while confetd runs, so that it can't be taken for a leftover.
  const sidecar = run(confetd);
  await sidecar.printed('Starting confd');
  run(nginx);
  const [, port] = /listen (\d+)/.exec(reader.block('templates/nginx.conf.hbs')) ?? [];
  const get = async () => await (await fetch(`http://127.0.0.1:${port}`)).text();
  await eventually(async () => expect(await get()).toBe('hello\n'));
  const put = async () => {
    const { stdout, stderr } = await reader.run(reader.block('put'), { ETCDCTL_ENDPOINTS: store.endpoint });
    reader.expectOutput('put', stdout + stderr);
  };
  return { store, sidecar, get, put, read: (name: string) => readFileSync(join(volume, name), 'utf8') };
}

describe.skipIf(!canEnterMachine() || !peers('nginx'))('a sidecar', () => {
  test('reloads the nginx of another container, and keeps a bad file from it', async () => {
    const { store, sidecar, get, put, read } = await startPod();
    await put();
    await sidecar.printed('nginx uses the files');
    await eventually(async () => expect(await get()).toBe('hi\n'));
    await store.confetctl('put', '/web/greeting', '" "');
    await sidecar.printed('Config check failed');
    expect(read('nginx.conf')).toContain('"hi\\n"');
  });

  test('that can’t see nginx says what to set, and starts no second one', async () => {
    const { sidecar, get, put, read } = await startPod({ shareProcessNamespace: false });
    await put();
    await sidecar.printed('shareProcessNamespace');
    expect(await get()).toBe('hello\n');
    expect(read('error.log')).not.toContain('Address already in use');
  });
});
