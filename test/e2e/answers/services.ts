import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { eventually } from '../../support/daemon.ts';
import { HAPROXY, NGINX, type ProxyKind } from '../services/proxies.ts';
import { get } from './http.ts';

const PID_FILES = { nginx: 'run/nginx.pid', haproxy: 'haproxy.pid' };
const RELOAD_SIGNALS = { nginx: 'SIGHUP', haproxy: 'SIGUSR2' };

/** nginx or HAProxy, as an operator without systemd handles it: through its PID file, because confetd may start it too. */
export class Service {
  readonly name: ProxyKind['name'];
  /** The line that names this service in a resource. */
  readonly setting: string;
  /** A port that is open whatever the keys are. `/worker` answers with the PID of the worker. */
  readonly port: number;
  readonly #kind: ProxyKind;
  readonly #directory: string;
  readonly #pidFile: string;

  constructor(name: ProxyKind['name'], directory: string, port: number) {
    this.name = name;
    this.port = port;
    this.#kind = name === 'nginx' ? NGINX : HAPROXY;
    this.#directory = directory;
    this.#pidFile = join(directory, PID_FILES[name]);
    this.setting = `service = ${this.#kind.service(directory)}`;
  }

  get state(): 'running' | 'stopped' | 'crashed' {
    const master = this.#master();
    return master === undefined ? 'stopped' : isAlive(master) ? 'running' : 'crashed';
  }

  async start(): Promise<void> {
    let started = this.state === 'running' ? undefined : this.#kind.start(this.#directory);
    await eventually(
      async () => {
        // A start fails if it meets a bad file that confetd is just trying again.
        if (this.state !== 'running' && !started?.running) started = this.#kind.start(this.#directory);
        expect(await this.#worker()).toBeDefined();
        expect(this.state).toBe('running');
        // If confetd was faster, this process goes on trying to open the ports, and would succeed after the next stop.
        if (started?.running) expect(this.#master()).toBe(started.pid);
      },
      { what: () => `${this.name} doesn't start: ${started?.output}` },
    );
  }

  async stop(): Promise<void> {
    await this.#end('SIGTERM');
    // HAProxy leaves its PID file behind, so that a stop would look like a crash.
    if (this.state === 'crashed') rmSync(this.#pidFile, { force: true });
  }

  kill(): Promise<void> {
    return this.#end('SIGKILL');
  }

  /** Resolves once the previous workers have exited. A service may drop a signal, or reject the files of the moment. */
  async reload(): Promise<void> {
    const master = this.#master() ?? Number.NaN;
    const previous = childrenOf(master);
    const hasReloaded = async (): Promise<void> => {
      expect(previous.filter(isAlive)).toEqual([]);
      expect(await this.#worker()).toBeDefined();
    };
    await eventually(() => {
      signal(master, RELOAD_SIGNALS[this.name]);
      return eventually(hasReloaded, { timeoutMs: 5_000 });
    });
  }

  async #worker(): Promise<string | undefined> {
    return (await get(this.port, '/worker'))?.says;
  }

  async #end(how: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const master = this.#master();
    if (master === undefined || !isAlive(master)) return;
    // A master that is frozen starts no worker that would outlive it.
    if (how === 'SIGKILL') signal(master, 'SIGSTOP');
    const processes = [master, ...childrenOf(master)];
    await eventually(() => {
      for (const pid of how === 'SIGKILL' ? processes : [master]) if (isAlive(pid)) signal(pid, how);
      expect(processes.filter(isAlive)).toEqual([]);
    });
  }

  /** `nginx -t` creates an empty PID file. */
  #master(): number | undefined {
    return Number(readIfPresent(this.#pidFile)) || undefined;
  }
}

/** Empty if the file is missing, or vanishes meanwhile. */
export function readIfPresent(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

const isAlive = (pid: number): boolean => /^State:\s+[^ZX\s]/m.test(readIfPresent(`/proc/${pid}/status`));

const childrenOf = (pid: number): number[] =>
  (readIfPresent(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? []).map(Number);

function signal(pid: number, name: string): void {
  try {
    process.kill(pid, name);
  } catch {
    // The process has just exited.
  }
}
