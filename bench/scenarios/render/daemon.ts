import { type FSWatcher, readFileSync, watch } from 'node:fs';
import { join } from 'node:path';
import { RenderStatusResponse } from '../../../src/proto/generated/render.ts';
import { makeDirectory, removeDirectory } from '../../cleanup.ts';
import type { Confd } from '../../confd.ts';
import { LoadClient } from '../../grpc-load.ts';
import { PATHS } from '../../messages.ts';
import { ProcessGroup } from '../../reloads/process-group.ts';
import { Server } from '../../servers.ts';
import { withTimeout } from '../../timeout.ts';
import { type Sample, writeConfdir } from './confdir.ts';

/** A daemon that renders samples, with what is needed to observe it. */
export class Daemon {
  readonly client: LoadClient;
  readonly destinations: Destinations;
  readonly #remove: () => Promise<void>;

  private constructor(client: LoadClient, destinations: Destinations, remove: () => Promise<void>) {
    this.client = client;
    this.destinations = destinations;
    this.#remove = remove;
  }

  /** Starts confetd, or this confd and an etcd. */
  static async start(samples: readonly Sample[], confd?: Confd): Promise<Daemon> {
    const directory = await makeDirectory('render');
    await writeConfdir(directory, samples);
    const destinations = new Destinations(join(directory, 'out'));
    const server = await (confd === undefined
      ? Server.start('confetd', [`--confdir=${directory}`])
      : Server.start('etcd'));
    const client = await LoadClient.connect(server.endpoint);
    const [command, ...args] = confd?.watch(server.endpoint, directory) ?? [];
    const renderer = command === undefined ? undefined : new ProcessGroup(command, args, directory);
    return new Daemon(client, destinations, async () => {
      client.close();
      destinations.close();
      await renderer?.stop();
      await server.remove();
      await removeDirectory(directory);
    });
  }

  /** Number of confetd's renders since its start, by destination. */
  async renders(): Promise<Map<string, number>> {
    const response = this.client.call(PATHS.renderStatus, Buffer.alloc(0));
    const { resources } = RenderStatusResponse.decode(
      await withTimeout(10_000, "the renderer's status", response),
    );
    return new Map(resources.map(({ dest, renders }) => [dest, renders]));
  }

  async remove(): Promise<void> {
    await this.#remove();
  }
}

/** Runs `use` with a confetd, and removes everything afterwards. */
export async function withDaemon(
  samples: readonly Sample[],
  use: (daemon: Daemon) => Promise<void>,
): Promise<void> {
  const daemon = await Daemon.start(samples);
  try {
    await use(daemon);
  } finally {
    await daemon.remove();
  }
}

interface Waiter {
  readonly name: string;
  readonly text: string;
  readonly resolve: (at: number) => void;
}

/** Detects replaced files through the kernel's notification of the rename. */
export class Destinations {
  readonly #directory: string;
  readonly #watcher: FSWatcher;
  #waiters: Waiter[] = [];

  constructor(directory: string) {
    this.#directory = directory;
    this.#watcher = watch(directory, (_, name) => this.#check(performance.now(), name));
  }

  /**
   * Resolves with the time at which `name` was replaced by a file that contains `text`, or with the current time if it
   * already contains it.
   */
  waitFor(name: string, text: string, timeoutMs = 20_000): Promise<number> {
    const seen = new Promise<number>((resolve) => {
      this.#waiters.push({ name, text, resolve });
      this.#check(performance.now(), name);
    });
    return withTimeout(timeoutMs, `${JSON.stringify(text)} in ${name}`, seen);
  }

  close(): void {
    this.#watcher.close();
  }

  /** The time is taken before the file is read, because reading isn't part of the replacement. */
  #check(at: number, name: string | null): void {
    const waiting = this.#waiters.filter((waiter) => name === null || waiter.name === name);
    for (const waiter of waiting) {
      if (!this.#read(waiter.name).includes(waiter.text)) continue;
      this.#waiters = this.#waiters.filter((other) => other !== waiter);
      waiter.resolve(at);
    }
  }

  #read(name: string): string {
    try {
      return readFileSync(join(this.#directory, name), 'utf8');
    } catch {
      return '';
    }
  }
}
