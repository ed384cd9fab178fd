import { chmodSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { ENTRYPOINT_GUIDE, shownFile } from '../../e2e/how-to/entrypoint-page.ts';
import { Reader } from '../../e2e/how-to/reader.ts';
import { Page } from '../../e2e/operations/lan.ts';
import { BUILD_TIMEOUT_MS } from '../../support/builds.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { expectShown } from '../../support/shown-output.ts';
import { ContainerHost } from './container-host.ts';
import { createAlpineImage, createBaseImages } from './images.ts';

const page = new Page('how-to/containers.md');
const WITHOUT_CERTIFICATE = 'curl --silent --insecure https://localhost:2379/v2/keys/';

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
  let host: ContainerHost;
  beforeAll(async () => {
    host = await ContainerHost.start();
    await createBaseImages(host);
    await host.sh(page.block('build'));
  }, 2 * BUILD_TIMEOUT_MS);
  beforeEach(() => host.clear());
  afterAll(() => host?.stop());

  test('serves a published port, and keeps its keys for the next container', async () => {
    await host.sh(page.block('certificates') + page.block('one member'));
    await host.healthy('confetd');
    expectShown(await host.sh(page.block('greeting')), page.outputOf('greeting'));
    await host.sh(`docker stop confetd; docker rm confetd\n${page.block('one member')}`);
    const copy = `cd ${scratch()}\n${page.block('copy the certificate')}`;
    expectShown(await host.eventually(copy + page.block('connect')), page.outputOf('connect'));
    expect(await host.run(WITHOUT_CERTIFICATE)).toMatchObject({ stdout: '' });
  });

  test('declares its volume and its ports, and has the executable once', async () => {
    expect(
      JSON.parse(await host.sh("docker image inspect --format '{{json .Config}}' confetd")),
    ).toMatchObject({
      Volumes: { '/var/lib/confetd': {} },
      ExposedPorts: { '2379/tcp': {}, '2380/tcp': {} },
    });
    const files = await host.sh(
      'docker run --user 0 --entrypoint find confetd / -xdev -type f -name confetd',
    );
    expect(files).toBe('/portable/usr/local/bin/confetd\n');
  });

  test('renders as its user with a read-only root, refuses other users, and stops on SIGTERM', async () => {
    await host.sh(`docker run -d --name one --read-only ${mountConfiguration()} confetd`);
    await host.healthy('one');
    await host.sh('docker exec one confetctl put --wait /a 1');
    expect(await host.sh('docker exec one sh -c "cd /shared; cat a; stat --format=%U:%g a"')).toBe(
      'a is 1\nconfetd:900\n',
    );
    for (const command of ['get', 'ls']) {
      const { stderr } = await host.run(`docker exec --user 65534 one confetctl ${command} /a`);
      expect(stderr).toContain('confetd-admin');
    }
    expect(await host.sh('docker stop one >/dev/null; docker wait one')).toBe('0\n');
    const warnings = (await host.logs('one')).match(/"level":"(?:warn|error)".*/g) ?? [];
    expect(warnings).not.toEqual([]);
    for (const warning of warnings) expect(warning).toMatch(/refused a request: .* nobody isn't one/);
  });

  test('runs under a user ID that has no account, with group 0', async () => {
    const user = '--user 1000660000:0 --cap-drop=all';
    await host.sh(`docker run -d --name one ${user} ${mountConfiguration()} confetd`);
    await host.healthy('one');
    await host.sh('docker exec one confetctl put --wait /a 1');
    await host.sh('docker restart one');
    await host.healthy('one');
    await host.sh('docker exec one confetctl put --wait /a 2');
    expect(await host.sh('docker exec one sh -c "cd /shared; cat a; stat --format=%U:%u a"')).toBe(
      'a is 2\nUNKNOWN:1000660000\n',
    );
    // Others in group 0 can't read the keys.
    expect(await host.sh('docker exec one find /var/lib/confetd -mindepth 1 -maxdepth 1 -perm /077')).toBe(
      '',
    );
    expect(await host.logs('one')).not.toMatch(/"level":"(warn|error)"/);
  });

  test('stays healthy when authentication is enabled, with a user that has no roles', async () => {
    await host.sh('docker run -d --name one -e ETCDCTL_USER=health:secret confetd');
    await host.healthy('one');
    for (const command of ['user add health:secret', 'user add root:other', 'auth enable'])
      await host.sh(`docker exec one confetctl ${command}`);
    await host.healthy('one');
  });

  test('keeps its data where ETCD_DATA_DIR says, once the volume there is its own', async () => {
    const confetd = '-v keys:/data -e ETCD_DATA_DIR=/data confetd';
    expect((await host.run(`docker run ${confetd}`)).stderr).toContain('give the data directory to');
    await host.sh('docker run -u 0 -v keys:/data --entrypoint chown confetd 900:900 /data');
    await host.sh(`docker run -d --name one ${confetd}`);
    await host.healthy('one');
    expect(await host.sh('docker exec one sh -c "test -d /data/member && ls -A /var/lib/confetd"')).toBe('');
  });

  test('runs the commands of confetd', async () => {
    const confetd = `docker run -e A=1 ${mountConfiguration()} confetd`;
    await host.sh(`${confetd} validate`);
    expect(await host.sh(`${confetd} render env`)).toContain('a is 1');
    expect(await host.sh(`${confetd} ctl version`)).toContain('version');
  });

  test('adds confetd to an image with musl and BusyBox, as docs/how-to/containers.md says', async () => {
    const reader = await Reader.open(ENTRYPOINT_GUIDE);
    writeFiles(reader.directory, { Dockerfile: reader.block('image') });
    await createAlpineImage(host);
    expect(await host.sh(`cd ${reader.directory}\n${reader.block('docker')}`)).toBe(
      shownFile(reader, 'output'),
    );
    expect(await host.run('docker run app')).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringContaining('APP_DB_URL'),
    });
    const app = 'docker run -e APP_DB_URL=postgres://db/shop app';
    expect(await host.run(`${app} sh -c 'echo $$; exit 7'`)).toMatchObject({ code: 7, stdout: '1\n' });
  });

  test('runs the compose file, whose nginx outlives the members', async () => {
    const compose = 'cd examples/compose; docker compose';
    const readme = new Page('../examples/compose/README.md');
    // Without its image, Compose has to build `web`, and must not look for it in a registry first.
    await host.sh('docker image rm --force confetd-web');
    expect(await host.sh(`exec 2>&1\n${readme.block('compose')}`)).not.toContain('Pulling');
    await host.healthy(...['a', 'b', 'c', 'web'].map((service) => `confetd-${service}-1`));
    const added = await host.sh(`cd examples/compose\n${readme.block('add a server')}`);
    expectShown(added, readme.outputOf('add a server'));
    const client = `export COMPOSE_FILE=$PWD/examples/compose/compose.yaml COMPOSE_PROJECT_NAME=confetd
      cd ${scratch()}\n`;
    await host.sh(client + readme.block('copy the certificate'));
    expectShown(await host.sh(client + readme.block('connect')), readme.outputOf('connect'));
    await host.sh(
      `${client}curl -fsSk --cert admin/client.crt --key admin/client.key https://localhost:2379/ui`,
    );
    expect(await host.run(WITHOUT_CERTIFICATE)).toMatchObject({ stdout: '' });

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
});
