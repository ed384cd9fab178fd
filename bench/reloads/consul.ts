import { benchPeer } from '../../test/support/peers.ts';
import { claimPort } from '../../test/support/ports.ts';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import { sleep } from '../timeout.ts';
import { ProcessGroup } from './process-group.ts';

const START_TIMEOUT_MS = 30_000;

/** A Consul server, for consul-template. */
export class Consul {
  /** HOST:PORT. */
  readonly endpoint: string;
  readonly #directory: string;
  readonly #process: ProcessGroup;

  private constructor(directory: string, [http, server, lan]: readonly [number, number, number]) {
    this.endpoint = `127.0.0.1:${http}`;
    this.#directory = directory;
    const ports = `ports { http = ${http} server = ${server} serf_lan = ${lan} serf_wan = -1 dns = -1 grpc = -1 }`;
    this.#process = new ProcessGroup(
      benchPeer('consul', 'consul') ?? 'consul',
      ['agent', '-dev', '-bind=127.0.0.1', '-hcl', ports, '-hcl', 'disable_update_check = true'],
      directory,
    );
  }

  static async start(): Promise<Consul> {
    const directory = await makeDirectory('consul');
    const consul = new Consul(directory, [await claimPort(), await claimPort(), await claimPort()]);
    for (
      const deadline = performance.now() + START_TIMEOUT_MS;
      performance.now() < deadline;
      await sleep(50)
    ) {
      try {
        await consul.put('bench', '');
        return consul;
      } catch {
        // It has no leader yet.
      }
    }
    await consul.remove();
    throw new Error(`Consul doesn't serve:\n${consul.#process.output.slice(-2_000)}`);
  }

  async put(key: string, value: string): Promise<void> {
    const path = key.replace(/^\//, '');
    const response = await fetch(`http://${this.endpoint}/v1/kv/${path}`, { method: 'PUT', body: value });
    if (!response.ok || (await response.text()).trim() !== 'true') throw new Error(`Consul rejected ${key}`);
  }

  async remove(): Promise<void> {
    await this.#process.stop();
    await removeDirectory(this.#directory);
  }
}
