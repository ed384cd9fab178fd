import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { NodeClock } from '../../../src/lib/node/clock.js';
import { processList } from '../../../src/render/service/haproxy/command-socket.js';
import { linuxHost } from '../../../src/render/service/linux/host.js';
import { createServices } from '../../../src/render/service/services.js';
import type { FileChange, Service, ServiceResult, ServiceSpec } from '../../../src/render/service/types.js';
import { Child } from '../../support/child.js';
import { eventually, scratch, writeFiles } from '../../support/daemon.js';
import type { Program } from './programs.js';

/** Texts by their paths, which are relative to HAProxy's working directory. The main file is `haproxy.cfg`. */
export type Files = Readonly<Record<string, string>>;

const forever = new AbortController().signal;
const host = linuxHost(new NodeClock());

/** A real HAProxy in a directory of its own. With relative paths and Unix sockets, two can run the same files. */
export class Instance {
  readonly directory = scratch();
  readonly process: Child;
  readonly #service: Service;
  #files: Files = {};

  private constructor(program: Program, files: Files) {
    this.#write(files);
    const args = ['-W', '-S', 'unix@master.sock', '-f', this.path('haproxy.cfg'), '-p', 'haproxy.pid'];
    this.process = new Child(program.path, args, { cwd: this.directory });
    this.#service = createServices(host)(this.#spec());
  }

  static async start(program: Program, files: Files): Promise<Instance> {
    const instance = new Instance(program, files);
    await instance.#waitForWorker(undefined);
    return instance;
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  /** Sends a command to the current worker. */
  command(text: string): Promise<string> {
    return host.sockets.request(this.path('master.sock'), `@1 ${text}\n`, forever);
  }

  /** The PID of the current worker. */
  async worker(): Promise<number | undefined> {
    return (await processList(this.path('master.sock'), host.sockets, forever))?.workers[0];
  }

  /** Replaces the files, and lets confetd activate them. */
  apply(files: Files): Promise<ServiceResult> {
    return this.#service.apply({ files: this.#write(files), purpose: 'change', checkMs: 20 }, forever);
  }

  /** Replaces the files, and reloads HAProxy without confetd. */
  async reload(files: Files): Promise<void> {
    const old = await this.worker();
    this.#write(files);
    this.process.signal('SIGUSR2');
    await this.#waitForWorker(old);
  }

  async stop(): Promise<void> {
    await this.process.end('SIGTERM');
  }

  async #waitForWorker(old: number | undefined): Promise<void> {
    await eventually(
      async () => {
        const pid = await this.worker();
        if (pid === old || !(await this.command('show info')).includes(`Pid: ${pid}\n`))
          throw new Error('no new worker');
      },
      { what: () => this.process.output },
    );
  }

  #write(files: Files): readonly FileChange[] {
    const old = this.#files;
    this.#files = files;
    const content = (text: string | undefined) => (text === undefined ? undefined : Buffer.from(text));
    return Object.keys({ ...old, ...files })
      .filter((name) => old[name] !== files[name])
      .map((name) => {
        const text = files[name];
        if (text === undefined) rmSync(this.path(name));
        else writeFiles(this.directory, { [name]: text });
        return { dest: this.path(name), before: content(old[name]), after: content(text) };
      });
  }

  #spec(): ServiceSpec {
    return {
      name: 'haproxy',
      id: this.directory,
      config: this.path('haproxy.cfg'),
      programs: ['haproxy'],
      pidFile: this.path('haproxy.pid'),
      unit: undefined,
      logFile: undefined,
      reload: { signal: 'SIGUSR2' },
      startCmd: undefined,
      restartFor: [],
      listen: [],
      proof: { type: 'haproxy', socket: this.path('master.sock') },
      probe: undefined,
      reloadTimeoutMs: 30_000,
      proofTimeoutMs: 30_000,
      healthyForMs: 0,
    };
  }
}
