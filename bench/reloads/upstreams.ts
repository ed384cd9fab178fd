import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { peer } from '../../test/support/peers.ts';
import { claimPort } from '../../test/support/ports.ts';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import { ProcessGroup } from './process-group.ts';

/** The path of a request that is answered only after 10 minutes, like a download or a long poll. */
export const SLOW_PATH = '/slow';

/** Web servers on loopback addresses of their own, which respond with their number. One HAProxy serves them all. */
export class Upstreams {
  readonly #port: number;
  readonly #directory: string;
  readonly #process: ProcessGroup;

  private constructor(port: number, directory: string) {
    this.#port = port;
    this.#directory = directory;
    this.#process = new ProcessGroup(peer('haproxy') ?? 'haproxy', ['-f', 'upstreams.cfg'], directory);
  }

  /** Starts `count` servers, at most 250. */
  static async start(count: number): Promise<Upstreams> {
    const directory = await makeDirectory('upstreams');
    const port = await claimPort();
    const addresses = Array.from({ length: count }, (_, at) => `127.0.1.${at + 1}:${port}`);
    await writeFile(
      join(directory, 'upstreams.cfg'),
      `defaults
    mode http
    timeout client 11m
    timeout tarpit 10m
frontend f
    bind ${addresses.join(',')}
    http-request tarpit deny_status 200 if { path ${SLOW_PATH} }
    http-request return status 200 content-type text/plain lf-string "%[dst]"
`,
    );
    return new Upstreams(port, directory);
  }

  address(number: number): string {
    return `127.0.1.${number}:${this.#port}`;
  }

  async remove(): Promise<void> {
    await this.#process.stop();
    await removeDirectory(this.#directory);
  }
}

/** The number of the server that has sent this response. */
export function upstreamNumber(response: string): number {
  return Number(/127\.0\.1\.(\d+)$/.exec(response)?.[1] ?? 0);
}
