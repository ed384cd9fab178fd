import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { RangeResponse } from '../../src/proto/generated/etcd_rpc.ts';
import { peer } from '../../test/support/peers.ts';
import { type Command, selected } from '../distributions.ts';
import { LoadClient } from '../grpc-load.ts';
import { PATHS, rangeOfAll } from '../messages.ts';
import { ProcessGroup, untilIdle } from '../reloads/process-group.ts';
import { requireConfd } from '../reloads/programs.ts';
import { Server } from '../servers.ts';
import { until } from '../timeout.ts';
import { type Feedback, runCommand } from './outcome.ts';

export type Tool = 'confetd' | 'confd';
export type PerTool<T> = Readonly<Record<Tool, T>>;

const EXTENSIONS = { confetd: 'hbs', confd: 'tmpl' };
const CONFD_ERROR = /\b(?:ERROR|FATAL)\b/;
const CONFD_SUCCESS = /Target config .* (?:in sync|has been updated)/;

export interface Resource {
  readonly name: string;
  readonly template: string | PerTool<string>;
  readonly dest: string;
  /** Further lines of TOML. */
  readonly settings: PerTool<string>;
  /** confetd gets a hook with only the settings. */
  readonly isHook?: true;
}

export function resourcePaths(tool: Tool, confdir: string, name: string) {
  return {
    template: join(confdir, 'templates', `${name}.${EXTENSIONS[tool]}`),
    resource: join(confdir, 'conf.d', `${name}.toml`),
  };
}

/** Writes a resource and its template, after passing their texts through `expand`. */
export function writeResource(
  tool: Tool,
  confdir: string,
  { name, template, dest, settings, isHook }: Resource,
  expand = (text: string) => text,
): void {
  const paths = resourcePaths(tool, confdir, name);
  for (const path of Object.values(paths)) mkdirSync(dirname(path), { recursive: true });
  let table = '[[hook]]';
  if (!isHook || tool === 'confd') {
    writeFileSync(paths.template, expand(typeof template === 'string' ? template : template[tool]));
    table = `[template]\nsrc = "${name}.${EXTENSIONS[tool]}"\ndest = "${dest}"`;
  }
  writeFileSync(paths.resource, expand(`${table}\n${settings[tool]}\n`));
}

/** Where a tool runs. */
export interface Place {
  /** Has conf.d, the templates and the files of the service. */
  readonly directory: string;
  readonly servicePid: () => number | undefined;
}

/** confetd or confd, with its keys. The methods return when the tool has dealt with the change. */
export interface Renderer {
  /** Applies the templates and resources. */
  load(): Promise<Feedback>;
  /** Changes the values of all keys in one step. */
  rewrite(change: (value: string) => string): Promise<Feedback>;
  remove(): Promise<void>;
}

/** One-shots that read a file of keys. */
export function oneShots(tool: Tool, { directory, servicePid }: Place, keysFile: string): Renderer {
  const keys = join(directory, keysFile);
  const state = join(directory, 'state');
  const command: Command =
    tool === 'confetd'
      ? [...selected.confetd, '--onetime', `--backend=file=${keys}`, `--state-dir=${state}`]
      : [requireConfd(), '-onetime', '-backend=file', `-file=${keys}`];
  async function load(): Promise<Feedback> {
    const feedback = await runCommand([...command, `--confdir=${directory}`]);
    if (tool === 'confd' || feedback.failed) await untilIdle([servicePid()]);
    return feedback;
  }
  return {
    load,
    rewrite(change) {
      writeFileSync(keys, change(readFileSync(keys, 'utf8')));
      return load();
    },
    remove: async () => {},
  };
}

/** A renderer that watches a store. */
export abstract class Daemon implements Renderer {
  readonly store: Server;
  /** The keys that the store gets at the start. */
  readonly keys: ReadonlyMap<string, string>;
  protected readonly place: Place;
  protected abstract readonly client: Command;
  /** The program that restores a snapshot. */
  abstract readonly restorer: Command;

  constructor(store: Server, place: Place, keys: ReadonlyMap<string, string>) {
    this.store = store;
    this.place = place;
    this.keys = keys;
  }

  abstract load(): Promise<Feedback>;
  /** Runs the store's client, for confetd with the flag `how`, and waits for the renderer. */
  abstract change(args: string, how: '--wait' | '--drain', input?: string): Promise<Feedback>;
  /** Waits until the renderer and the service have nothing left to do. */
  abstract settle(): Promise<void>;
  /** Stops the renderer and its store. */
  abstract stop(): Promise<void>;

  /** Runs the store's client, with arguments that a shell expands. */
  run(args: string, input?: string): Promise<Feedback> {
    const client = [...this.client, `--endpoints=${this.store.endpoint}`];
    return runCommand(['sh', '-c', `exec "$@" ${args}`, 'sh', ...client], {}, input);
  }

  async read(): Promise<ReadonlyMap<string, string>> {
    const client = await LoadClient.connect(this.store.endpoint);
    const response = await client.call(PATHS.range, rangeOfAll()).finally(() => client.close());
    const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
    return new Map(RangeResponse.decode(response).kvs.map(({ key, value }) => [text(key), text(value)]));
  }

  /** If no value would change, because its key has been deleted, the keys from the start take their place. */
  async rewrite(change: (value: string) => string): Promise<Feedback> {
    const changed = (keys: ReadonlyMap<string, string>) =>
      [...keys].flatMap(([key, value]) => (change(value) === value ? [] : [[key, change(value)] as const]));
    const stored = changed(await this.read());
    return this.putAll(stored.length > 0 ? stored : changed(this.keys));
  }

  /** Stores the keys in one transaction. */
  putAll(keys: Iterable<readonly [string, string]>): Promise<Feedback> {
    const puts = [...keys].map(([key, value]) => `put ${key} ${JSON.stringify(value)}\n`);
    return this.change('txn', '--wait', `\n${puts.join('')}\n\n`);
  }

  remove(): Promise<void> {
    return this.store.remove();
  }
}

class Confetd extends Daemon {
  protected readonly client = selected.confetctl;
  readonly restorer = selected.confetctl;

  load(): Promise<Feedback> {
    return this.#runAndWait('wait --local');
  }

  change(args: string, how: string, input?: string): Promise<Feedback> {
    return this.#runAndWait(`${args} ${how}`, input);
  }

  settle(): Promise<void> {
    return untilIdle([this.store.pid, this.place.servicePid()]);
  }

  stop(): Promise<void> {
    return this.store.stop();
  }

  async #runAndWait(args: string, input?: string): Promise<Feedback> {
    const feedback = await this.run(args, input);
    // Only a success promises that the work is done.
    if (feedback.failed) await this.settle();
    return feedback;
  }
}

/** confd has no command that waits, so its log takes the place of that command's output. */
class Confd extends Daemon {
  protected readonly client: Command = [peer('etcdctl') ?? 'etcdctl'];
  readonly restorer: Command = [peer('etcdutl') ?? 'etcdutl'];
  #process: ProcessGroup | undefined;

  async load(): Promise<Feedback> {
    await this.#process?.stop();
    const node = `-node=http://${this.store.endpoint}`;
    // Only the debug log says that a file needs no change.
    const flags = ['-watch', '-backend=etcdv3', node, '-confdir=.', '-log-level=debug'];
    const confd = new ProcessGroup(requireConfd(), flags, this.place.directory);
    this.#process = confd;
    await until(
      "a result in confd's log",
      () => CONFD_SUCCESS.test(confd.output) || CONFD_ERROR.test(confd.output) || !confd.running,
    );
    return this.#readLog(0);
  }

  async change(args: string, _how: string, input?: string): Promise<Feedback> {
    const offset = this.#log.length;
    const feedback = await this.run(args, input);
    return feedback.failed ? feedback : this.#readLog(offset);
  }

  settle(): Promise<void> {
    return until("the end of confd's work", async () => {
      const before = this.#log;
      await untilIdle([this.#process?.pid, this.place.servicePid()]);
      return this.#log === before && (this.#process?.children().length ?? 0) === 0;
    });
  }

  async stop(): Promise<void> {
    await this.#process?.stop();
    await this.store.stop();
  }

  override async remove(): Promise<void> {
    await this.#process?.stop();
    await super.remove();
  }

  get #log(): string {
    return this.#process?.output ?? '';
  }

  async #readLog(offset: number): Promise<Feedback> {
    await this.settle();
    const output = this.#log.slice(offset).replace(/^.* DEBUG .*\n/gm, '');
    return { failed: CONFD_ERROR.test(output), output };
  }
}

/** Starts confetd, or the etcd for confd, which starts at the first `load`. The store is still empty. */
export async function startDaemon(
  tool: Tool,
  place: Place,
  keys: ReadonlyMap<string, string>,
): Promise<Daemon> {
  if (tool === 'confetd')
    return new Confetd(await Server.start('confetd', [`--confdir=${place.directory}`]), place, keys);
  // With the usual timeout, etcd would wait for up to a second before it elects itself.
  const etcd = await Server.start('etcd', ['--heartbeat-interval=20', '--election-timeout=100']);
  return new Confd(etcd, place, keys);
}
