import { rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect } from 'vitest';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { processList } from '../../../src/services/drivers/haproxy/runtime/command-socket.ts';
import { linuxOs } from '../../../src/services/os/linux/operating-system.ts';
import type { Preparation, Service } from '../../../src/services/service.ts';
import { createServices } from '../../../src/services/services.ts';
import type { FileChange, ServiceResult, ServiceSpec } from '../../../src/services/types.ts';
import { activate, type TestChange } from '../../support/activate.ts';
import { Child, WAIT_MS } from '../../support/child.ts';
import { eventually, scratch, writeFiles } from '../../support/daemon.ts';
import type { Program } from './programs.ts';

/**
 * Texts by their paths, which are relative to HAProxy's working directory. The main file is `haproxy.cfg`. HAProxy also
 * reads `conf.d` if it starts with a file there.
 */
export type Files = Readonly<Record<string, string>>;

export interface Setup {
  /** True by default. Without one, only `apply` and `stop` work. */
  readonly hasMasterSocket?: boolean;
  /** Whether confetd has a `reload_cmd`, which sends the signal. */
  readonly hasReloadCmd?: boolean;
  /** What that command runs first, in HAProxy's directory. */
  readonly beforeReload?: string;
  /** What confetd knows about the previous files, if that is less than their loaded content. */
  readonly knowledge?: Partial<Pick<FileChange, 'before' | 'isBeforeAssumed'>>;
  readonly proofTimeoutMs?: number;
  readonly env?: Readonly<Record<string, string>>;
}

const forever = new AbortController().signal;
/** Bounds a request of the test's own, so that a socket that never responds fails it at the line that asked. */
const deadline = (): AbortSignal => AbortSignal.timeout(WAIT_MS);
const host = linuxOs(new NodeClock());

/** A real HAProxy in a directory of its own. With relative paths and Unix sockets, two can run the same files. */
export class Instance {
  readonly directory = scratch();
  readonly process: Child;
  readonly #service: Service;
  readonly #knowledge: Setup['knowledge'];
  #files: Files = {};

  private constructor(program: Program, files: Files, setup: Setup) {
    const { hasMasterSocket = true, env = {} } = setup;
    this.#knowledge = setup.knowledge;
    this.#write(files);
    const socket = hasMasterSocket ? ['-S', 'unix@master.sock'] : [];
    const directory = Object.keys(files).some((name) => name.startsWith('conf.d/')) ? ['-f', 'conf.d'] : [];
    const args = ['-W', ...socket, '-f', this.path('haproxy.cfg'), ...directory, '-p', 'haproxy.pid'];
    this.process = new Child(program.path, args, { cwd: this.directory, env });
    this.#service = createServices(host)(this.#spec(setup));
  }

  static async start(program: Program, files: Files, setup: Setup = {}): Promise<Instance> {
    const instance = new Instance(program, files, setup);
    await instance.process.printed('Loading success');
    if (setup.hasMasterSocket !== false) await instance.#waitForWorker(undefined);
    await instance.#waitUntilIdle();
    return instance;
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  /** Sends a command to the current worker. */
  command(text: string): Promise<string> {
    return host.sockets.request(this.path('master.sock'), `@1 ${text}\n`, deadline());
  }

  /** The PID of the current worker. */
  async worker(signal = deadline()): Promise<number | undefined> {
    return (await processList(this.path('master.sock'), host.sockets, signal))?.workers[0];
  }

  /** What confetd would do about the files. */
  prepare(files: Files): Promise<Preparation> {
    return this.#service.prepare(this.#changes(files));
  }

  /** Those of the files whose certificates, according to confetd, clients don't get. */
  async shadowed(names: readonly string[]): Promise<readonly string[]> {
    const found = await this.#service.configuration?.findShadowed(names.map((name) => this.path(name)));
    return names.filter((name) => found?.has(this.path(name)));
  }

  /** Replaces the files, and lets confetd activate them. */
  apply(
    files: Files,
    purpose: TestChange['purpose'] = 'change',
    check?: TestChange['check'],
  ): Promise<ServiceResult> {
    return activate(this.#service, { files: this.#write(files), purpose, checkMs: 20, check }, forever);
  }

  /** Replaces the files, and reloads HAProxy without confetd. */
  async reload(files: Files): Promise<void> {
    const old = await this.worker();
    this.#write(files);
    this.process.signal('SIGUSR2');
    await this.#waitForWorker(old);
    await this.#waitUntilIdle();
  }

  /** Waits until the master process accepts the next reload. */
  async #waitUntilIdle(): Promise<void> {
    await eventually(async () =>
      expect(await host.processes.catches(this.process.pid, 'SIGUSR2')).toBe(true),
    );
  }

  async stop(): Promise<void> {
    await this.process.end('SIGTERM');
  }

  async #waitForWorker(old: number | undefined): Promise<void> {
    // There is no answer for a worker that exits during the request.
    const info = (pid: number | undefined): Promise<string> =>
      host.sockets.request(this.path('master.sock'), `@!${pid} show info\n`, AbortSignal.timeout(500));
    await eventually(
      async () => {
        // The master may leave a request unanswered while it reloads, so this asks again, as confetd does.
        const pid = await this.worker(AbortSignal.timeout(2_000));
        expect(pid).not.toBe(old);
        expect(await info(pid)).toContain(`Pid: ${pid}\n`);
        if (old !== undefined) expect(await info(old)).not.toContain('Stopping: 0');
      },
      { what: () => this.process.output },
    );
  }

  #changes(files: Files): readonly FileChange[] {
    const old = this.#files;
    const content = (text: string | undefined) => (text === undefined ? undefined : Buffer.from(text));
    return Object.keys({ ...old, ...files })
      .filter((name) => old[name] !== files[name])
      .map((name) => ({
        dest: this.path(name),
        before: content(old[name]),
        after: content(files[name]),
        ...this.#knowledge,
      }));
  }

  #write(files: Files): readonly FileChange[] {
    const changes = this.#changes(files);
    this.#files = files;
    for (const { dest, after } of changes) {
      if (after === undefined) rmSync(dest);
      else writeFiles(this.directory, { [relative(this.directory, dest)]: after.toString() });
    }
    return changes;
  }

  #spec({ hasReloadCmd = false, beforeReload = 'true', proofTimeoutMs = 30_000 }: Setup): ServiceSpec {
    return {
      name: 'haproxy',
      id: this.directory,
      config: this.path('haproxy.cfg'),
      programs: ['haproxy'],
      pidFile: this.path('haproxy.pid'),
      unit: undefined,
      logFile: undefined,
      reload: hasReloadCmd
        ? { command: `cd ${this.directory} && ${beforeReload} && kill -USR2 ${this.process.pid}` }
        : { signal: 'SIGUSR2' },
      startCmd: undefined,
      restartFor: [],
      listen: [],
      proof: { type: 'haproxy', socket: this.path('master.sock') },
      probe: undefined,
      reloadTimeoutMs: 30_000,
      proofTimeoutMs,
      healthyForMs: 0,
    };
  }
}
