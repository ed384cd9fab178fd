import { randomInt } from 'node:crypto';
import type { Example } from '../../e2e/examples/example.ts';
import { succeed } from '../../support/builds.ts';
import { onFinished } from '../../support/cleanups.ts';
import { scratch } from '../../support/daemon.ts';
import { startDockerDaemon } from '../../support/docker-daemon.ts';
import { IsolatedHost } from '../../support/isolated-host.ts';

export const IMAGE = 'docker.io/library/busybox';

/** Starts a host with its own network and Docker daemon, which the variables `env` select. Needs root. */
export async function startDockerHost(example: Example) {
  const host = await IsolatedHost.start();
  const network = `198.18.${randomInt(256)}`;
  const first = 4 * randomInt(64);
  const address = `${network}.${first + 2}`;
  const link = `example${host.pid}`;
  const directory = scratch();
  await succeed('ip', `link add ${link} up type veth peer name eth0 netns ${host.pid}`.split(' '));
  await succeed('ip', `address add ${network}.${first + 1}/30 dev ${link}`.split(' '));
  await host.sh(`ip address add ${address}/30 dev eth0; ip link set eth0 up
    cd ${directory}; mkdir -p tree/bin; cp /bin/busybox tree/bin; chroot tree /bin/busybox --install -s /bin
    tar -C tree -cf image.tar .`);
  const { daemon, env, stop } = await startDockerDaemon(host, `${directory}/data`);
  onFinished(async () => {
    await stop();
    process.kill(host.pid, 'SIGKILL');
  });
  const sh = (commands: string): Promise<string> => example.succeed(commands, env);
  await sh(`docker import ${directory}/image.tar ${IMAGE}`);
  return { address, daemon, env, sh };
}
