// Creates stand-ins for the official images of Debian, Node.js and Alpine, so that the tests need no registry.
import { cpSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { debianTree, succeed } from '../../support/builds.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import type { ContainerHost } from './container-host.ts';

/** Creates an image from a directory, unless there is one of that name. */
async function importImage(host: ContainerHost, name: string, tree: string): Promise<void> {
  await host.sh(`set -o pipefail
    docker image inspect ${name} || tar -C ${tree} --numeric-owner -c . | docker import - ${name}`);
}

/** Stands in for Node's image, with no more of its packages than the build needs, and this machine's settings for npm. */
async function buildNodeImage(host: ContainerHost, name: string, debian: string): Promise<void> {
  const context = scratch();
  const npm = async (...args: readonly string[]) => (await succeed('npm', args)).trim();
  cpSync(process.execPath, join(context, 'bin/node'));
  cpSync(join(await npm('root', '--global'), 'npm'), join(context, 'lib/node_modules/npm'), {
    recursive: true,
  });
  const certificates = [process.env.TEST_CA_CERTS ?? '', await npm('config', 'get', 'cafile')].filter(
    existsSync,
  );
  writeFiles(context, {
    'certificates.pem': certificates.map((path) => readFileSync(path, 'utf8')).join('\n'),
    Dockerfile: `FROM ${debian}
      RUN apt-get update && apt-get install -y --no-install-recommends binutils libatomic1
      COPY . /usr/local/
      RUN ln -s ../lib/node_modules/npm/bin/npm-cli.js /usr/local/bin/npm
      ENV NODE_EXTRA_CA_CERTS=/usr/local/certificates.pem npm_config_registry=${await npm('config', 'get', 'registry')}`,
  });
  await host.sh(`docker build -t ${name} ${context}`);
}

/** Creates the two images that the Dockerfile of this checkout starts from. */
export async function createBaseImages(host: ContainerHost): Promise<void> {
  const [node = '', debian = ''] = readFileSync('Dockerfile', 'utf8').match(/(?<=^FROM )\S+/gm) ?? [];
  await importImage(host, debian, await debianTree('bookworm', 'apt'));
  await buildNodeImage(host, node, debian);
}

/** Creates a stand-in for the image `alpine`: BusyBox and musl, without glibc. */
export async function createAlpineImage(host: ContainerHost): Promise<void> {
  const tree = scratch();
  await host.sh(`cd ${tree}; chmod 755 .; mkdir bin etc lib; mkdir -m 1777 tmp
    cp /bin/busybox bin/; cp -L /lib/ld-musl-*.so.1 lib/
    chroot . /bin/busybox --install -s /bin
    echo root:x:0:0::/root:/bin/sh >etc/passwd; echo root:x:0: >etc/group`);
  await importImage(host, 'alpine', tree);
}
