import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { debianTree, testedExecutable } from '../../support/builds.ts';
import type { Child, Result } from '../../support/child.ts';
import { scratch } from '../../support/daemon.ts';
import { CAN_ISOLATE, IsolatedHost } from '../../support/isolated-host.ts';
import { missing, peers } from '../../support/peers.ts';
import { inShell } from '../../support/programs.ts';

export function canRunContainers(): boolean {
  return CAN_ISOLATE ? peers('debootstrap') : (missing('only root can run containers') ?? false);
}

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** `UID:GID`; by default root. */
  readonly user?: string;
  readonly withoutProc?: boolean;
}

/**
 * Debian's smallest system with the executable as /usr/bin/confetd, which ends with the test. Each command is process 1
 * of a container of its own. These containers share their files and their network, as those of a pod can.
 */
export class Container {
  readonly #directory = scratch();
  readonly #root = join(this.#directory, 'root');
  /** Runs this machine's programs in the network of the containers. */
  readonly outside: IsolatedHost;

  private constructor(outside: IsolatedHost) {
    this.outside = outside;
  }

  static async create(suite = 'bookworm', packages = 'libatomic1,nginx'): Promise<Container> {
    const [tree, executable] = [await debianTree(suite, packages), await testedExecutable()];
    const container = new Container(await IsolatedHost.start());
    onTestFinished(() => void process.kill(container.outside.pid, 'SIGKILL'));
    await container.outside.sh(`mount -t tmpfs tmpfs ${container.#directory}; cd ${container.#directory}
      mkdir -m 755 image changes work root; mkdir -p image/usr/bin image/etc
      echo '127.0.0.1 localhost' >image/etc/hosts
      install '${executable}' image/usr/bin/confetd
      mount -t overlay overlay -o 'lowerdir=image:${tree},upperdir=changes,workdir=work' root`);
    return container;
  }

  /** Copies a file or a directory of this machine. */
  copy(from: string, to: string): Promise<void> {
    return this.outside.sh(
      `mkdir -p "$(dirname '${this.#root}${to}')"; cp -rT '${from}' '${this.#root}${to}'`,
    );
  }

  /** The paths that differ from the image. A file that was created and deleted again leaves its directory here. */
  async changes(): Promise<readonly string[]> {
    const { stdout } = await this.outside.run(0, 'find', join(this.#directory, 'changes'), '-printf', '%P\n');
    return stdout.split('\n').filter(Boolean).sort();
  }

  start(command: readonly string[], { env = {}, user = '0:0', withoutProc }: RunOptions = {}): Child {
    const [uid, gid] = user.split(':');
    const variables = Object.entries({ PATH: '/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root', ...env });
    const script = [
      `mount --bind ${this.#root} ${this.#root}; cd ${this.#root}`,
      'mount -t proc proc proc',
      'mount -t tmpfs -o mode=755 tmpfs dev; mknod -m 666 dev/null c 1 3; mknod -m 666 dev/urandom c 1 9',
      'ln -s /proc/self/fd dev/fd',
      'pivot_root . mnt; cd /; umount --lazy /mnt',
      withoutProc ? 'umount /proc' : '',
      `exec ${inShell(['/usr/bin/env', '-i', ...variables.map((pair) => pair.join('='))])} \\`,
      `  setpriv --reuid=${uid} --regid=${gid} --clear-groups "$@"`,
    ].join('\n');
    const unshare = ['unshare', '--mount', '--pid', '--fork', '--kill-child'];
    const child = this.outside.spawn(0, [...unshare, 'sh', '-ec', script, 'sh', ...command]);
    onTestFinished(async () => {
      await child.end('SIGKILL');
    });
    return child;
  }

  async run(command: readonly string[], options?: RunOptions): Promise<Result> {
    const child = this.start(command, options);
    return { ...(await child.exited), stdout: child.stdout, stderr: child.stderr };
  }

  /** Runs a script, and returns its standard output. Rejects if it fails. */
  async sh(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(['sh', '-ec', script]);
    if (code !== 0) throw new Error(`${script}\nexit ${code}:\n${stdout}${stderr}`);
    return stdout;
  }
}

/** The PID that process 1 of a running container has outside. */
export function initOf({ pid }: Child): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10);
}
