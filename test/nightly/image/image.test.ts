import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { shownFile } from '../../e2e/how-to/entrypoint-page.js';
import { Reader } from '../../e2e/how-to/reader.js';
import { Page } from '../../e2e/operations/lan.js';
import { BUILD_TIMEOUT_MS } from '../../support/builds.js';
import { scratch, writeFiles } from '../../support/daemon.js';
import { expectShown } from '../../support/shown-output.js';
import { ContainerHost } from './container-host.js';
import { buildConfetdImage, buildImage, createAlpineImage } from './images.js';
import { addressOf, probe, SERVICE_NAMES, startPod } from './pods.js';

const page = new Page('how-to/containers.md');

/** Returns the arguments that mount a configuration, which renders the key /a to /shared/a. */
function mountConfiguration(): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.hbs': 'a is {{getv "/a" "missing"}}\n',
    'conf.d/a.toml': '[template]\nsrc = "a.hbs"\ndest = "/shared/a"\ncheck_cmd = "test -s {{.src}}"\n',
  });
  const mounts = ['conf.d', 'templates'].map((name) => `-v ${directory}/${name}:/etc/confetd/${name}:ro`);
  // Not a tmpfs, which loses its mode when the container is restarted.
  const shared = scratch();
  chmodSync(shared, 0o1777);
  return `${mounts.join(' ')} -v ${shared}:/shared`;
}

describe('the image', { timeout: BUILD_TIMEOUT_MS }, () => {
  beforeAll(buildConfetdImage, 2 * BUILD_TIMEOUT_MS);

  test('serves a published port, and keeps its keys for the next container', async () => {
    const host = await ContainerHost.start();
    await host.sh(page.block('one member'));
    await host.healthy('confetd');
    expectShown(await host.sh(page.block('put')), page.outputOf('put'));
    await host.sh(`docker stop confetd; docker rm confetd\n${page.block('one member')}`);
    expect(await host.eventually('curl -fsS http://127.0.0.1:2379/v2/keys/greeting')).toContain('"hello"');
  });

  test('declares its volume and its ports, and has the executable once', async () => {
    const host = await ContainerHost.start();
    expect(
      JSON.parse(await host.sh("podman image inspect --format '{{json .Config}}' confetd")),
    ).toMatchObject({
      Volumes: { '/var/lib/confetd': {} },
      ExposedPorts: { '2379/tcp': {}, '2380/tcp': {} },
    });
    const files = await host.sh(
      'podman run --user 0 --entrypoint find confetd / -xdev -type f -name confetd',
    );
    expect(files).toBe('/portable/usr/local/bin/confetd\n');
  });

  test('renders as its user with a read-only root, refuses other users, and stops on SIGTERM', async () => {
    const host = await ContainerHost.start();
    await host.sh(
      `podman run -d --name a --read-only --read-only-tmpfs=false ${mountConfiguration()} confetd`,
    );
    await host.healthy('a');
    await host.sh('podman exec a confetctl put --wait /a 1');
    expect(await host.sh('podman exec a sh -c "cd /shared; cat a; stat --format=%U:%g a"')).toBe(
      'a is 1\nconfetd:900\n',
    );
    for (const command of ['get', 'ls']) {
      const { stderr } = await host.run(`podman exec --user 65534 a confetctl ${command} /a`);
      expect(stderr).toContain('confetd-admin');
    }
    expect(await host.sh('podman stop a >/dev/null; podman wait a')).toBe('0\n');
    expect(await host.logs('a')).not.toMatch(/"level":"(warn|error)"/);
  });

  test('runs under a user ID that has no account, with group 0', async () => {
    const host = await ContainerHost.start();
    // Unlike Docker, podman would give the volume to that user, and add an account.
    const user = '--user 1000660000:0 --image-volume=ignore --passwd=false --cap-drop=all';
    await host.sh(`podman run -d --name a ${user} ${mountConfiguration()} confetd`);
    await host.healthy('a');
    await host.sh('podman exec a confetctl put --wait /a 1');
    await host.sh('podman restart a');
    await host.healthy('a');
    await host.sh('podman exec a confetctl put --wait /a 2');
    expect(await host.sh('podman exec a sh -c "cd /shared; cat a; stat --format=%U:%u a"')).toBe(
      'a is 2\nUNKNOWN:1000660000\n',
    );
    // Others in group 0 can't read the keys.
    expect(await host.sh('podman exec a find /var/lib/confetd -mindepth 1 -maxdepth 1 -perm /077')).toBe('');
    expect(await host.logs('a')).not.toMatch(/"level":"(warn|error)"/);
  });

  test('stays healthy when authentication is enabled, with a user that has no roles', async () => {
    const host = await ContainerHost.start();
    await host.sh('podman run -d --name a -e ETCDCTL_USER=health:secret confetd');
    await host.healthy('a');
    for (const command of ['user add health:secret', 'user add root:other', 'auth enable'])
      await host.sh(`podman exec a confetctl ${command}`);
    await host.healthy('a');
  });

  test('keeps its data where ETCD_DATA_DIR says', async () => {
    const host = await ContainerHost.start();
    await host.sh('podman run -d --name a -v keys:/data -e ETCD_DATA_DIR=/data confetd');
    await host.healthy('a');
    expect(await host.sh('podman exec a sh -c "test -d /data/member && ls -A /var/lib/confetd"')).toBe('');
  });

  test('runs the commands of confetd', async () => {
    const host = await ContainerHost.start();
    const confetd = `podman run -e A=1 ${mountConfiguration()} confetd`;
    await host.sh(`${confetd} validate`);
    expect(await host.sh(`${confetd} render env`)).toContain('a is 1');
    expect(await host.sh(`${confetd} ctl version`)).toContain('version');
  });

  test('adds confetd to an image with musl and BusyBox, as docs/how-to/entrypoint.md says', async () => {
    const reader = await Reader.open('entrypoint');
    writeFiles(reader.directory, { Dockerfile: reader.block('image') });
    await createAlpineImage();
    await buildImage('app', reader.directory);
    const host = await ContainerHost.start();
    expect(await host.run('podman run app')).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('APP_DB_URL'),
    });
    const app = 'podman run -e APP_DB_URL=postgres://db/shop app';
    expect(await host.sh(app)).toBe(shownFile(reader, 'output'));
    expect(await host.run(`${app} sh -c 'echo $$; exit 7'`)).toMatchObject({ code: 7, stdout: '1\n' });
  });

  test('runs the compose file, whose nginx outlives the members', async () => {
    await buildImage('confetd-web', 'examples/compose/web');
    const host = await ContainerHost.start();
    const compose = 'cd examples/compose; docker compose';
    const readme = new Page('../examples/compose/README.md');
    await host.sh(readme.block('compose'));
    await host.healthy('$(podman ps --quiet --filter label=com.docker.compose.service=web)');
    const added = await host.sh(`cd examples/compose\n${readme.block('add a server')}`);
    expectShown(added, readme.outputOf('add a server'));

    await host.sh(`${compose} stop a`);
    await host.eventually(`${compose} exec -T web confetctl put --wait /services/web/b 127.0.0.1:8081`);
    await host.sh(`${compose} down; docker compose up -d web`);
    expect(await host.eventually('curl -fsS http://127.0.0.1:8080/')).toContain('Hello from');
    await host.sh(`${compose} up -d a b c`);
    const keys = await host.eventually(
      `${compose} exec -T a confetctl get --prefix --keys-only /services/web/`,
    );
    expect(keys.match(/\S+/g)).toEqual(['/services/web/a', '/services/web/b']);
  });

  test('runs the pods of the StatefulSet, which are alive without a majority and serve the Service’s names', async () => {
    const host = await ContainerHost.start();
    const volumes = scratch();
    const start = (pod: string) => host.sh(startPod(pod, join(volumes, pod)));
    await host.sh('podman network create pods');
    await start('confetd-0');
    await host.eventually(probe('confetd-0', 'livenessProbe'));
    expect((await host.run(probe('confetd-0', 'readinessProbe'))).stderr).toContain('503');
    expect((await host.run('podman healthcheck run confetd-0')).stdout).toBe('unhealthy\n');

    for (const pod of ['confetd-1', 'confetd-2']) await start(pod);
    for (const pod of ['confetd-0', 'confetd-1', 'confetd-2'])
      await host.eventually(probe(pod, 'readinessProbe'));
    for (const name of SERVICE_NAMES) {
      const client = `podman run --rm --network pods -e ETCDCTL_ENDPOINTS=http://${name}:2379 confetd ctl`;
      expect(await host.sh(`${client} put /name ${name}; ${client} ls`)).toBe('OK\n/name\n');
      await host.sh(`curl -fsS -H 'Host: ${name}:2379' http://${addressOf('confetd-0')}:2379/ui`);
    }

    // The new pod has another address.
    await host.sh('podman stop confetd-1; podman rm confetd-1');
    await start('confetd-1');
    await host.eventually(probe('confetd-1', 'readinessProbe'));
    expect(await host.sh('podman exec confetd-1 confetctl get /name')).toContain(SERVICE_NAMES.at(-1));
    expect(await host.logs('confetd-1')).not.toMatch(/CONFETD_/);
  });
});
