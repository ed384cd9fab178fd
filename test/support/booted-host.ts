// Debian hosts with a real systemd as process 1, in systemd-nspawn containers:
//
//   describe.skipIf(!canBootHosts())('…', () => {
//     it('…', async () => {
//       const host = await BootedHost.boot();
//       onTestFinished(() => host.stop());
//       await host.install();
//       expect(await host.sh('systemctl is-active confetd')).toBe('active\n');
//
// The first run needs a network: it downloads Debian and the package's Node.js.
import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  BUILD_TIMEOUT_MS,
  COMMAND_TIMEOUT_MS,
  cached,
  checkedOut,
  debianPackage,
  debianTree,
  digest,
  digestOfFiles,
  succeed,
  testedExecutable,
} from './builds.ts';
import { type Result, run } from './child.ts';
import { NIGHTLY } from './nightly.ts';
import { missing, peers } from './peers.ts';

/** Debian 12, Debian 13, and Debian's unstable suite, which is used only on demand. */
export type Suite = 'bookworm' | 'trixie' | 'sid';

/** The releases to test: Debian 13, and at night Debian 12 too. */
export const SUITES: readonly Suite[] = NIGHTLY ? ['trixie', 'bookworm'] : ['trixie'];

/** Installed on every host, besides Debian's minimal system. nginx and HAProxy run with Debian's own configuration. */
const PACKAGES =
  'systemd,systemd-sysv,dbus,adduser,procps,iproute2,curl,nginx,haproxy,etcd-client,libatomic1';

/**
 * The timeout of a test or hook that may be the first to boot a host, and so has to build the base tree and the
 * package.
 */
export const FIRST_BOOT_TIMEOUT_MS = BUILD_TIMEOUT_MS;

/** Returns false and prints the reason if hosts can't be booted here. With TEST_REQUIRE_PEERS=1 it throws instead. */
export function canBootHosts(): boolean {
  if (process.getuid?.() !== 0) return missing('only root can boot hosts') ?? false;
  return peers('debootstrap', 'systemd-nspawn', 'dh');
}

/** The read-only lower layer of all hosts of a release. */
const baseTree = (suite: Suite): Promise<string> => debianTree(suite, PACKAGES);

/** The base tree with the daemons of all recipes, none of which is enabled. It takes minutes to build, and 1 GB. */
async function treeWithDaemons(suite: Suite): Promise<string> {
  const base = await baseTree(suite);
  const script = 'test/support/booted-host-daemons.sh';
  return cached(`${base}-daemons-${digest([readFileSync(script)])}`, `${script} '${base}' "$1"`);
}

/** Returns a script for {@link cached} that stores what `commands` change in /mnt/root, which has the files of `tree`. */
const layerScript = (tree: string, commands: string): string =>
  `mount -t tmpfs tmpfs /mnt; mkdir /mnt/upper /mnt/work /mnt/root
    mount -t overlay overlay -o 'lowerdir=${tree},upperdir=/mnt/upper,workdir=/mnt/work' /mnt/root
    ${commands}
    cp -a /mnt/upper/. "$1"; touch "$1"`;

/** Returns a layer for `tree` with more of Debian's packages. */
function layerWith(tree: string, packages: readonly string[]): Promise<string> {
  const commands = `mount --bind /dev /mnt/root/dev; mount -t proc proc /mnt/root/proc
    for file in /etc/hosts /etc/resolv.conf; do touch /mnt/root$file; mount --bind $file /mnt/root$file; done
    chroot /mnt/root apt-get update
    DEBIAN_FRONTEND=noninteractive chroot /mnt/root apt-get install -y --no-install-recommends ${packages.join(' ')}
    chroot /mnt/root apt-get clean`;
  return cached(`${tree}-with-${digest([commands])}`, layerScript(tree, commands));
}

/**
 * Returns a layer for `tree` with the files that installing the package adds or changes. Hosts mount the current
 * executable over the package's, so that a change of the code needs no new layer.
 */
async function packageLayer(tree: string): Promise<string> {
  const inputs = digestOfFiles(await checkedOut('packaging'));
  const directory = join(dirname(tree), 'packages', `${basename(tree)}-${inputs}`);
  if (existsSync(directory)) return directory;
  const install =
    'cp "$deb" /mnt/root/confetd.deb; chroot /mnt/root dpkg --install /confetd.deb; rm /mnt/root/confetd.deb';
  const script = `find '${dirname(directory)}' -mindepth 1 -maxdepth 1 -type d -mtime +1 -exec rm -r {} +
    deb=$(realpath '${await debianPackage()}')
    ${layerScript(tree, install)}`;
  return cached(directory, script);
}

/**
 * A process that keeps namespaces alive until its standard input is closed, which also happens if the test process
 * dies.
 */
class Namespaces {
  readonly #process: ChildProcessWithoutNullStreams;
  readonly #exited: Promise<unknown>;
  output = '';

  private constructor(args: readonly string[]) {
    // Detached, so that a signal to the tests' process group doesn't interrupt the cleanup.
    this.#process = spawn('unshare', args, { detached: true });
    this.#exited = once(this.#process, 'exit');
    this.#process.stdin.on('error', () => {});
    for (const stream of [this.#process.stdout, this.#process.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.output = (this.output + text).slice(-8192);
      });
    }
  }

  /** `args` are those of unshare(1). The command prints a line when it is ready. */
  static async create(args: readonly string[]): Promise<Namespaces> {
    const created = new Namespaces(args);
    const ready = once(created.#process.stdout, 'data').then(() => true);
    if (await Promise.race([ready, created.#exited.then(() => false)])) return created;
    throw new Error(`unshare ${args.join(' ')}: ${created.output}`);
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** Runs commands of ip(8) in the network namespace. */
  async ip(...commands: readonly string[]): Promise<void> {
    for (const command of commands) {
      await succeed('nsenter', ['--target', String(this.pid), '--net', 'ip', ...command.split(' ')]);
    }
  }

  resume(): void {
    this.#process.stdin.write('\n');
  }

  async close(): Promise<void> {
    this.#process.stdin.end();
    await this.#exited;
  }
}

/** A bridge in a network namespace of its own, so its addresses collide with nothing. */
export class Network {
  readonly #namespaces: Namespaces;
  #ports = 0;

  private constructor(namespaces: Namespaces) {
    this.#namespaces = namespaces;
  }

  static async create(): Promise<Network> {
    const script = 'ip link add br0 up type bridge; echo ready; read -r _';
    return new Network(await Namespaces.create(['--net', 'sh', '-ec', script]));
  }

  /** Gives the network namespace of a process the interface eth0. Returns a function that removes it again. */
  async connect(pid: number): Promise<() => Promise<void>> {
    const port = `port${this.#ports++}`;
    await this.#namespaces.ip(`link add ${port} up master br0 type veth peer name eth0 netns ${pid}`);
    // The port may have gone already, with its namespace.
    return () => this.#namespaces.ip(`link delete ${port}`).catch(() => {});
  }

  close(): Promise<void> {
    return this.#namespaces.close();
  }
}

export interface HostOptions {
  /** The host name; by default `host`. */
  readonly name?: string;
  readonly suite?: Suite;
  /** Has the daemons of all recipes installed and disabled, with their clients. Too slow to build for CI. */
  readonly allDaemons?: boolean;
  /** More of Debian's packages. Their daemons are enabled. */
  readonly packages?: readonly string[];
  /** Boots with the package installed and confetd running, which is much faster than {@link BootedHost.install}. */
  readonly preinstalled?: boolean;
  /** Directories of this machine that the host can read, by their paths in the host. */
  readonly mounts?: Readonly<Record<string, string>>;
  /** Gives the host eth0, with `address` in a /24 if there is one. Otherwise the host has only a loopback interface. */
  readonly link?: { readonly network: Network; readonly address?: string };
}

/** A booted host. Its files are in memory, and survive {@link reboot} but not {@link stop}. */
export class BootedHost {
  readonly #namespaces: Namespaces;
  readonly #cgroup: string;
  #disconnect: (() => Promise<void>) | undefined;

  private constructor(namespaces: Namespaces, cgroup: string) {
    this.#namespaces = namespaces;
    this.#cgroup = cgroup;
  }

  /** Resolves when the boot has finished. Unless it is `preinstalled`, confetd is missing: see {@link install}. */
  static async boot(options: HostOptions = {}): Promise<BootedHost> {
    const { name = 'host', suite = 'trixie', allDaemons, packages, preinstalled, link } = options;
    const base = await (allDaemons ? treeWithDaemons(suite) : baseTree(suite));
    let tree = packages ? `${await layerWith(base, packages)}:${base}` : base;
    if (preinstalled) tree = `${await packageLayer(base)}:${tree}`;
    const mounts = preinstalled
      ? [`--bind-ro=${await testedExecutable()}:/usr/bin/confetd`]
      : [`--bind-ro=${await debianPackage()}:/opt/confetd.deb`];
    for (const [inside, outside] of Object.entries(options.mounts ?? {}))
      mounts.push(`--bind-ro=${outside}:${inside}`);
    const [hierarchy = ''] = execFileSync('findmnt', ['-nlt', 'cgroup2', '-o', 'TARGET'])
      .toString()
      .split('\n');
    if (hierarchy === '') throw new Error('booted hosts need cgroup v2, which is not mounted');
    const cgroup = join(hierarchy, `confetd-test-${randomUUID()}`);
    const script = ['test/support/booted-host.sh', tree, name, cgroup, ...mounts];
    const namespaces = await Namespaces.create(['--mount', '--net', ...script]);
    const host = new BootedHost(namespaces, cgroup);
    try {
      if (link !== undefined) {
        host.#disconnect = await link.network.connect(namespaces.pid);
        await namespaces.ip('link set eth0 up');
        if (link.address !== undefined) await namespaces.ip(`address add ${link.address}/24 dev eth0`);
      }
      namespaces.resume();
      await host.#waitForSystemd();
      await host.run('systemctl is-system-running --wait');
      return host;
    } catch (error) {
      await host.stop();
      throw error;
    }
  }

  /** Installs the package of this checkout, and returns what apt has printed. */
  install(): Promise<string> {
    return this.sh('apt-get install -y /opt/confetd.deb 2>&1');
  }

  /** Runs a script with `bash -e` as root in /root. Rejects only after `timeoutMs`, by default two minutes. */
  run(script: string, input?: string, timeoutMs = COMMAND_TIMEOUT_MS): Promise<Result> {
    // systemd and journald regard a process as one of the host only if it is in the host's cgroup.
    const enter = 'mkdir -p "$0" && echo $$ >"$0/cgroup.procs" && exec "$@"';
    const command = [
      ...[
        'nsenter',
        '--target',
        String(this.#systemdPid()),
        '--all',
        '--root',
        '--wd',
        'env',
        '-i',
        '-C',
        '/root',
      ],
      ...['PATH=/usr/sbin:/usr/bin', 'HOME=/root', 'LANG=C.UTF-8', 'DEBIAN_FRONTEND=noninteractive'],
      ...['bash', '-ec', script],
    ];
    return run('sh', ['-c', enter, join(this.#cgroup, 'payload/test.scope'), ...command], {
      timeoutMs,
      ...(input !== undefined && { input }),
    });
  }

  /** Like {@link run}, but returns standard output. If the script fails, rejects with its output and the journal's end. */
  async sh(script: string, input?: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(script, input);
    if (code === 0) return stdout;
    const journal = await this.run('journalctl --lines 30 --output cat');
    throw new Error(`${script}\nexit ${code}:\n${stdout}${stderr}\njournal:\n${journal.stdout}`);
  }

  /** Writes a file as root, and creates its directory. */
  async write(path: string, text: string): Promise<void> {
    await this.sh(`mkdir -p '${dirname(path)}'; cat >'${path}'`, text);
  }

  /**
   * Resolves when the new systemd responds. Use `systemctl is-system-running --wait` to wait for the end of the boot.
   */
  async reboot(): Promise<void> {
    const previous = this.#systemdPid() ?? 0;
    // For systemd, SIGRTMIN+5 means "reboot".
    await succeed('bash', ['-c', `kill -s RTMIN+5 ${previous}`]);
    await this.#waitForSystemd(previous);
  }

  /** Kills the host, like a power cut, and discards its files. */
  async stop(): Promise<void> {
    await this.#namespaces.close();
    // Sockets that are still closing keep the network namespace for a minute or more. It would go on answering for its
    // address, which the next host may have.
    await this.#disconnect?.();
  }

  /** The PID of the host's process 1, as seen from outside the host. */
  #systemdPid(): number | undefined {
    try {
      return readFileSync(join(this.#cgroup, 'payload/init.scope/cgroup.procs'), 'utf8')
        .split('\n')
        .map(Number)
        .find((pid) => pid > 0 && /^NSpid:.*\t1$/m.test(readFileSync(`/proc/${pid}/status`, 'utf8')));
    } catch {
      // The cgroup doesn't exist yet, or one of its processes has just exited.
      return undefined;
    }
  }

  async #waitForSystemd(previous?: number): Promise<void> {
    const deadline = Date.now() + COMMAND_TIMEOUT_MS;
    while (Date.now() < deadline && !this.#namespaces.output.includes('systemd-nspawn has exited')) {
      const pid = this.#systemdPid();
      const isNew = pid !== undefined && pid !== previous;
      if (isNew && (await this.run('systemctl show --property Version')).code === 0) return;
      await sleep(100);
    }
    throw new Error(`the host has not booted:\n${this.#namespaces.output}`);
  }
}
