import { type Clock, sleep } from '../../../lib/io/index.js';
import type { CommandSocket } from './command-socket.js';
import type { Server } from './server.js';

const FIRST_REST_MS = 50;
const MAX_REST_MS = 10_000;

/**
 * Servers that were removed while they had connections. They get no new ones, and HAProxy can delete them only after
 * the last one has ended. Names have the form `BACKEND/SERVER`.
 */
export class LeavingServers {
  readonly #clock: Clock;
  readonly #servers = new Map<string, Server | undefined>();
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

  /** `server` is undefined if its line isn't understood. */
  add(name: string, server: Server | undefined): void {
    this.#servers.set(name, server);
  }

  /** Returns a server that is needed again, and no longer deletes it. */
  take(name: string): Server | undefined {
    const server = this.#servers.get(name);
    this.#servers.delete(name);
    return server;
  }

  /** A reload ends the process that had them. */
  clear(): void {
    this.#servers.clear();
  }

  /** Deletes every server that has no connections any more. */
  async delete(socket: CommandSocket, signal: AbortSignal): Promise<void> {
    for (const [name, server] of this.#servers) {
      const answer = await socket.run([`del server ${name}`], signal);
      if (!answer.includes('still has connections')) this.#servers.delete(name);
      else if (server !== undefined) {
        // Idle connections count too, and HAProxy keeps them for seconds. It closes them when the address changes.
        const address = `set server ${name} addr ${server.address} port`;
        await socket.run([`${address} ${server.port === 1 ? 2 : 1}`, `${address} ${server.port}`], signal);
      }
    }
  }

  /** Deletes them in the background, until `pause` is called. */
  deleteLater(socket: CommandSocket): void {
    const { signal } = this.#stop;
    const run = async (): Promise<void> => {
      for (let ms = FIRST_REST_MS; this.size > 0 && !signal.aborted; ms = Math.min(ms * 2, MAX_REST_MS)) {
        await sleep(this.#clock, ms, signal);
        // If HAProxy doesn't answer now, it may do so later.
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
