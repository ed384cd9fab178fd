import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, type Result, run } from './child.ts';
import { scratch, writeFiles } from './daemon.ts';

/** Whether this process may create the namespaces of an {@link IsolatedHost}. */
export const CAN_ISOLATE =
  process.getuid?.() === 0 && spawnSync('unshare', ['--mount', '--net', 'true']).status === 0;

/** Network and mount namespaces in which tests can add addresses and users without changing this machine. */
export class IsolatedHost {
  readonly #holder: Child;

  private constructor(holder: Child) {
    this.#holder = holder;
  }

  /** `passwd` and `group` are lines to add to those files. */
  static async start({ passwd = '', group = '' } = {}): Promise<IsolatedHost> {
    const etc = scratch();
    writeFiles(etc, {
      passwd: readFileSync('/etc/passwd', 'utf8') + passwd,
      group: readFileSync('/etc/group', 'utf8') + group,
    });
    const mounts = ['passwd', 'group'].map((name) => `mount --bind ${join(etc, name)} /etc/${name}`);
    const script = [...mounts, 'ip link set lo up', 'echo ready', 'exec sleep infinity'].join(' && ');
    const holder = new Child('unshare', ['--mount', '--net', 'sh', '-c', script]);
    await holder.printed('ready');
    return new IsolatedHost(holder);
  }

  /** Replaces files of /etc, by name. Later calls may replace them again. */
  async setEtc(files: Readonly<Record<string, string>>): Promise<void> {
    const etc = scratch();
    writeFiles(etc, files);
    await this.sh(
      Object.keys(files)
        .map((name) => `mount --bind ${join(etc, name)} /etc/${name}`)
        .join('\n'),
    );
  }

  /** A PID that identifies the network namespace, as in `ip link set DEVICE netns PID`. */
  get pid(): number {
    return this.#holder.pid;
  }

  spawn(uid: number, command: readonly string[], env: Readonly<Record<string, string>> = {}): Child {
    return new Child('nsenter', this.#args(uid, command), { env, open: true });
  }

  run(uid: number, ...command: readonly string[]): Promise<Result> {
    return run('nsenter', this.#args(uid, command));
  }

  /** Runs a script as root, and rejects if it fails. */
  async sh(script: string): Promise<void> {
    const { code, stderr } = await this.run(0, 'sh', '-ec', script);
    if (code !== 0) throw new Error(`${script}: ${stderr}`);
  }

  #args(uid: number, command: readonly string[]): string[] {
    return [
      '--target',
      `${this.pid}`,
      '--mount',
      '--net',
      '--setuid',
      `${uid}`,
      '--setgid',
      `${uid}`,
      ...command,
    ];
  }
}
