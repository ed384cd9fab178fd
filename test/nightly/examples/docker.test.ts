import { randomInt } from 'node:crypto';
import { rmSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Example } from '../../e2e/examples/example.js';
import { expectPrinted, prepare, storedServers, underTraffic } from '../../e2e/examples/nginx-example.js';
import { succeed } from '../../support/builds.js';
import { directoryWith, eventually, writeFiles } from '../../support/daemon.js';
import { IsolatedHost } from '../../support/isolated-host.js';
import { podmanSettings } from '../image/images.js';

const IMAGE = 'docker.io/library/busybox';

/** Runs the podman of one host. While the file `down` exists, it asks a daemon that isn't there. */
const docker = `[ ! -e down ] || set -- --url unix:///run/down.sock "$@"
exec nsenter --target "$HOST_PID" --mount --net podman "$@"`;

/** Starts a host with its own network and podman. With the variables `env`, `docker` runs there. */
async function startHost(example: Example) {
  const host = await IsolatedHost.start();
  const network = `198.18.${randomInt(256)}`;
  const first = 4 * randomInt(64);
  const address = `${network}.${first + 2}`;
  const link = `example${host.pid}`;
  const settings = directoryWith(podmanSettings('/run/images'));
  const env = {
    HOST_PID: `${host.pid}`,
    CONTAINERS_CONF: `${settings}/containers.conf`,
    CONTAINERS_STORAGE_CONF: `${settings}/storage.conf`,
  };
  onTestFinished(async () => {
    await example.run('rm -f down; docker rm --all --force --time 0', env);
    process.kill(host.pid, 'SIGKILL');
  });
  await succeed('ip', `link add ${link} up type veth peer name eth0 netns ${host.pid}`.split(' '));
  await succeed('ip', `address add ${network}.${first + 1}/30 dev ${link}`.split(' '));
  await host.sh(`ip address add ${address}/30 dev eth0; ip link set eth0 up
    mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /dev/shm
    mkdir -p /run/tree/bin; cp /bin/busybox /run/tree/bin; chroot /run/tree /bin/busybox --install -s /bin
    tar -C /run/tree -cf /run/image.tar .`);
  const sh = async (commands: string): Promise<string> => {
    const { code, stdout, stderr } = await example.run(commands, env);
    expect(code, stderr).toBe(0);
    return stdout;
  };
  await sh(`docker import /run/image.tar ${IMAGE}`);
  return { address, env, sh };
}

// Needs root and the packages of .ci/parts/examples, which sets the variable.
describe('the Docker example', () => {
  test('works as its README says, on two hosts', async () => {
    const example = await Example.copy('docker', [8080], { docker });
    const [one, two] = [await startHost(example), await startHost(example)];
    const readme = example.read('README.md').replace(/(?<!\/)127\.0\.0\.1/g, one.address);
    writeFiles(example.directory, { 'README.md': readme.replaceAll('127.0.0.2', two.address) });
    await prepare(example);
    Object.assign(example.env, one.env);
    await one.sh(example.block('start'));
    await example.shows('list');
    const follower = example.start('follow');

    Object.assign(example.env, two.env);
    await underTraffic(example, async () => {
      await example.type('comes');
      await example.shows('both');

      // Docker stays down for longer than the keys' TTL.
      writeFiles(example.directory, { down: '' });
      await follower.printed('down.sock');
      const watch = await example.run('timeout 13 confetctl watch --prefix /services/web/');
      expect(watch).toMatchObject({ code: 124, stdout: '' });
      expect(await storedServers(example)).toHaveLength(2);
      await example.shows('both');
      rmSync(`${example.directory}/down`);

      await one.sh(example.block('goes'));
      await expectPrinted(follower, example.block('gone'));
      await eventually(() => expect(example.read('web.conf')).not.toContain(`${one.address}:`));
      await example.type('dies');
      await example.shows('expired');
      await example.shows('kept');
    });
    await example.type('stop');
  });

  test('lists only containers that have the label, can be reached and are healthy', async () => {
    const { address, sh } = await startHost(await Example.copy('docker', [], { docker }));
    const list = async () => JSON.parse(await sh(`./docker-servers h ${address}`));
    expect(await list()).toEqual({});
    for (const options of [
      '--name plain -l web.port=80 -p 8001:80 -p 9001:79',
      '--name unlabeled -p 8002:80',
      '--name unpublished -l web.port=80',
      '--name local -l web.port=80 -p 127.0.0.1:8003:80',
      '--name checked -l web.port=80 -p 8004:80 --health-cmd "test ! -e /ill" --health-retries 1',
    ])
      await sh(`docker run --detach ${options} ${IMAGE} sleep 600`);
    const plain = { '/services/web/h/plain': `${address}:8001` };
    expect(await list()).toEqual(plain);
    // Without systemd, podman doesn't run health checks by itself.
    await sh('docker healthcheck run checked');
    expect(await list()).toEqual({ ...plain, '/services/web/h/checked': `${address}:8004` });
    await sh('docker exec checked touch /ill; ! docker healthcheck run checked');
    expect(await list()).toEqual(plain);
  });
});
