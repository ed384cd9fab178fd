import { randomInt } from 'node:crypto';
import type { Example } from '../../e2e/examples/example.js';
import { succeed } from '../../support/builds.js';
import { onFinished } from '../../support/cleanups.js';
import { scratch } from '../../support/daemon.js';
import { IsolatedHost } from '../../support/isolated-host.js';

export const IMAGE = 'docker.io/library/busybox';

/** Starts a host with its own network and Docker daemon, which the variables `env` select. Needs root. */
export async function startDockerHost(example: Example) {
  const host = await IsolatedHost.start();
  const network = `198.18.${randomInt(256)}`;
  const first = 4 * randomInt(64);
  const address = `${network}.${first + 2}`;
  const link = `example${host.pid}`;
  const directory = scratch();
  const env = { DOCKER_HOST: `unix://${directory}/docker.sock` };
  await succeed('ip', `link add ${link} up type veth peer name eth0 netns ${host.pid}`.split(' '));
  await succeed('ip', `address add ${network}.${first + 1}/30 dev ${link}`.split(' '));
  await host.sh(`ip address add ${address}/30 dev eth0; ip link set eth0 up
    mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /etc/docker
    mkdir -p /run/tree/bin; cp /bin/busybox /run/tree/bin; chroot /run/tree /bin/busybox --install -s /bin
    tar -C /run/tree -cf ${directory}/image.tar .`);
  const flags = [`--host=${env.DOCKER_HOST}`, '--data-root=/run/images', '--storage-driver=vfs'];
  const daemon = host.spawn(0, ['dockerd', ...flags]);
  onFinished(async () => {
    daemon.signal('SIGCONT');
    await example.run('docker ps --quiet | xargs -r docker kill', env);
    await daemon.end('SIGTERM');
    process.kill(host.pid, 'SIGKILL');
  });
  await daemon.printed('API listen on');
  const sh = (commands: string): Promise<string> => example.succeed(commands, env);
  await sh(`docker import ${directory}/image.tar ${IMAGE}`);
  return { address, daemon, env, sh };
}
