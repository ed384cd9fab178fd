// Builds images with buildah, into out/test-image. Layers are kept, so only the first build takes minutes.
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { BUILD_TIMEOUT_MS, debianTree, succeed } from '../../support/builds.js';
import { scratch, writeFiles } from '../../support/daemon.js';
import { peersDirectory } from '../../support/peers.js';

const DIRECTORY = resolve('out/test-image');

/** The configuration files of a podman that keeps its images and networks in `directory`. */
export const podmanSettings = (directory: string) => ({
  'storage.conf': `[storage]
driver = "overlay"
graphroot = "${directory}/storage"
runroot = "/run/confetd-test-image"
`,
  // Where the tests themselves run in a container, podman's own limits can't be set, and crun may reject the cgroups.
  'containers.conf': `[containers]
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "/run/confetd-test-image/podman"
[network]
network_backend = "netavark"
network_config_dir = "${directory}/networks"
`,
});

/** The arguments of env(1) that keep buildah and podman apart from this machine's images. */
export const VARIABLES = [
  `CONTAINERS_STORAGE_CONF=${DIRECTORY}/storage.conf`,
  `CONTAINERS_CONF=${DIRECTORY}/containers.conf`,
  'BUILDAH_RUNTIME=runc',
];

/** Runs a script with `sh -e`. Its mounts end with it. */
const sh = (script: string, ...args: readonly string[]): Promise<string> =>
  succeed('unshare', ['--mount', 'env', ...VARIABLES, 'sh', '-ec', script, 'sh', ...args], BUILD_TIMEOUT_MS);

/** Builds the Dockerfile in the directory `context`. Only Docker's format has health checks. */
export async function buildImage(name: string, context: string): Promise<void> {
  await sh(
    'buildah build --layers --format docker --pull-never --network host --tag "$1" "$2"',
    name,
    context,
  );
}

/** Creates an image from a directory, unless there is one of that name. */
async function importImage(name: string, tree: string): Promise<void> {
  await sh(
    `buildah inspect --type image "$1" >/dev/null 2>&1 && exit
    container=$(buildah from scratch)
    buildah add "$container" "$2" /
    buildah config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$container"
    buildah commit --rm --format docker "$container" "$1"`,
    name,
    tree,
  );
}

/** Stands in for Node's image, with no more of its packages than the build needs, and this machine's settings for npm. */
async function buildNodeImage(name: string, debian: string): Promise<void> {
  const context = scratch();
  const node = join(peersDirectory(), `nodes/node_modules/node-${/\d+/.exec(name)?.[0]}/bin/node`);
  const npm = async (...args: readonly string[]) => (await succeed('npm', args)).trim();
  cpSync(node, join(context, 'bin/node'));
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
  await buildImage(name, context);
}

/** Builds the image `confetd` from the Dockerfile of this checkout, on stand-ins for its two base images. */
export async function buildConfetdImage(): Promise<void> {
  mkdirSync(DIRECTORY, { recursive: true });
  for (const [name, text] of Object.entries(podmanSettings(DIRECTORY)))
    writeFileSync(join(DIRECTORY, name), text);
  const [node = '', debian = ''] = readFileSync('Dockerfile', 'utf8').match(/(?<=^FROM )\S+/gm) ?? [];
  await importImage(debian, await debianTree('bookworm', 'apt'));
  await buildNodeImage(node, debian);
  await buildImage('confetd', '.');
}

/** Creates a stand-in for the image `alpine`: BusyBox and musl, without glibc. */
export async function createAlpineImage(): Promise<void> {
  const tree = scratch();
  await sh(
    `cd "$1"; chmod 755 .; mkdir bin etc lib; mkdir -m 1777 tmp
    cp /bin/busybox bin/; cp -L /lib/ld-musl-*.so.1 lib/
    chroot . /bin/busybox --install -s /bin
    echo root:x:0:0::/root:/bin/sh >etc/passwd; echo root:x:0: >etc/group`,
    tree,
  );
  await importImage('alpine', tree);
}
