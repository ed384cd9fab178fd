import { type Backoff, backoffMs } from '../../../../lib/index.ts';
import { type Clock, sleep } from '../../../../lib/io/index.ts';
import { closesSessions, limitsOf, type Server } from '../configuration/server.ts';
import type { CommandSocket, RunningServer } from './command-socket.ts';
import { isIdle } from './queues.ts';

const DELETE_BACKOFF: Backoff = { initialMs: 50, maxMs: 10_000 };

/**
 * Servers that were removed while they had connections. They get no new ones, and HAProxy can delete them only after
 * the last one has closed. Names have the form `BACKEND/SERVER`.
 */
export class DrainingServers {
  readonly #clock: Clock;
  readonly #servers = new Map<string, Server>();
  #stop = new AbortController();
  #deleting = Promise.resolve();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#servers.size;
  }

  has(name: string): boolean {
    return this.#servers.has(name);
  }

  add(name: string, server: Server): void {
    this.#servers.set(name, server);
  }

  /** Returns a server that is back in the file, and cancels its deletion. */
  reclaim(name: string): Server | undefined {
    const server = this.#servers.get(name);
    this.#servers.delete(name);
    return server;
  }

  /** Forgets all servers. Called before a reload, which replaces the process that has them. */
  clear(): void {
    this.#servers.clear();
  }

  /** Deletes every server that has no connections any more. */
  async delete(socket: CommandSocket, signal: AbortSignal): Promise<void> {
    const backends = new Map<string, ReadonlyMap<string, RunningServer>>();
    for (const [name, server] of this.#servers) {
      if (closesSessions(server)) {
        // Such a server is in the state `drain` for as long as maintenance would close a connection.
        const [backend = ''] = name.split('/');
        if (!backends.has(backend)) backends.set(backend, await socket.servers(backend, signal));
        const running = backends.get(backend)?.get(server.name);
        if (running?.isDrained) {
          if (!(await isIdle(socket, running, signal))) continue;
          await socket.run([`set server ${name} state maint`], signal);
        }
      }
      const response = await socket.run([`del server ${name}`], signal);
      if (!response.includes('still has connections')) this.#servers.delete(name);
      else if (limitsOf(server).maxconn === 0) {
        // Idle connections count too, and HAProxy keeps them for seconds. It closes them when the address changes.
        // A server with a limit keeps its address, because a request from its queue may connect at any moment.
        const address = `set server ${name} addr ${server.address} port`;
        await socket.run([`${address} ${server.port === 1 ? 2 : 1}`, `${address} ${server.port}`], signal);
      }
    }
  }

  /** Keeps trying to delete the servers, with backoff, until `pause` is called. */
  deleteInBackground(socket: CommandSocket): void {
    const { signal } = this.#stop;
    const run = async (): Promise<void> => {
      for (let retries = 0; this.size > 0 && !signal.aborted; retries++) {
        await sleep(this.#clock, backoffMs(retries, DELETE_BACKOFF), signal);
        // A failure is retried in the next iteration.
        if (!signal.aborted) await this.delete(socket, signal).catch(() => {});
      }
    };
    this.#deleting = run();
  }

  async pause(): Promise<void> {
    this.#stop.abort();
    await this.#deleting;
    this.#stop = new AbortController();
  }
}
