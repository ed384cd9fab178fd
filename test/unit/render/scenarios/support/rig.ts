import type {
  ChangeOrigin,
  KeyUpdate,
  Pair,
  Snapshot,
  Source,
  SourceListener,
  SourceSubscription,
} from '../../../../../src/backends/source.ts';
import type { Log } from '../../../../../src/lib/io/log.ts';
import type { Exit } from '../../../../../src/lib/subprocess/index.ts';
import type { CommandOptions, CommandResult, CommandSpec } from '../../../../../src/lib/subprocess/types.ts';
import { type PredictionRequest, stateName } from '../../../../../src/proto/index.ts';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { Renderer, type RendererSettings } from '../../../../../src/render/daemon.ts';
import type { Accounts } from '../../../../../src/render/disk/accounts.ts';
import type { RenderEvent } from '../../../../../src/render/model/events.ts';
import type { RolloutSlots } from '../../../../../src/render/reconcile/rollout/rollout-slots.ts';
import type { RenderDeps } from '../../../../../src/render/wiring.ts';
import { Prng } from '../../../../../src/store/raft/prng.ts';
import type { Lookup, LookupResults, Resolver } from '../../../../../src/templates/lookups.ts';
import { ManualClock } from '../../../../support/clocks.ts';
import { parsedResource } from '../../../../support/definitions.ts';
import { MemoryFiles } from './memory-files.ts';
import { SimulatedService } from './simulated-service.ts';
import { summarizeStatus, summarizeWait } from './summaries.ts';
import { WordEngine } from './word-engine.ts';

/** A source whose snapshots and changes come from the test. */
export class ManualSource implements Source {
  readonly name = 'manual';
  origin = 'c1';
  revision = 0;
  readonly keys = new Map<string, string>();
  /** The revision of each key that was changed since. */
  readonly #revisions = new Map<string, number>();
  readonly #listeners = new Set<SourceListener>();
  /** Subtrees of each `follow`. */
  readonly followed: (readonly string[])[] = [];

  /** Which keys have a lease of their own, with a TTL of 10 s. */
  isLeased: (key: string) => boolean = () => false;

  #pair(key: string, value: string, modRevision: number): Pair {
    return { key, value, modRevision, ...(this.isLeased(key) && { lease: { id: key, ttlMs: 10_000 } }) };
  }

  snapshotNow(): Snapshot {
    const pairs = [...this.keys]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, value]) => this.#pair(key, value, this.#revisions.get(key) ?? this.revision));
    return { origin: this.origin, revision: this.revision, pairs };
  }

  load(): Promise<Snapshot> {
    return Promise.resolve(this.snapshotNow());
  }

  subscribe(subtrees: readonly string[], listener: SourceListener): SourceSubscription {
    this.followed.push(subtrees);
    this.#listeners.add(listener);
    return {
      close: () => {
        this.#listeners.delete(listener);
        return Promise.resolve();
      },
    };
  }

  sendSnapshot(): void {
    for (const listener of this.#listeners) listener.snapshot(this.snapshotNow());
  }

  /** The store has nothing newer. */
  confirm(): void {
    for (const listener of this.#listeners) listener.newest?.(this.revision);
  }

  lose(reason: string, sinceMs?: number): void {
    for (const listener of this.#listeners) listener.disconnected(reason, sinceMs);
  }

  find(where: string): void {
    for (const listener of this.#listeners) listener.connected(where);
  }

  /** Who makes the next revisions; undefined if the source doesn't say. */
  author: ChangeOrigin | undefined;

  /** One revision: null deletes. */
  put(keys: Readonly<Record<string, string | null>>, committedAtMs?: number): number {
    this.revision++;
    const changes: KeyUpdate[] = [];
    for (const [key, value] of Object.entries(keys)) {
      if (value === null) {
        this.keys.delete(key);
        changes.push({ type: 'delete', key, modRevision: this.revision });
      } else {
        this.keys.set(key, value);
        this.#revisions.set(key, this.revision);
        changes.push({ type: 'put', pair: this.#pair(key, value, this.revision) });
      }
    }
    for (const listener of this.#listeners) {
      const origins = this.author && new Map([[this.revision, this.author]]);
      listener.changes({ revision: this.revision, changes, committedAtMs, ...(origins && { origins }) });
    }
    return this.revision;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

export function sourceOf(keys: Readonly<Record<string, string>>, revision = 1): ManualSource {
  const source = new ManualSource();
  source.revision = revision;
  for (const [key, value] of Object.entries(keys)) source.keys.set(key, value);
  return source;
}

const BASE_RESOURCE = parsedResource(`
max_output_bytes = ${1024 * 1024}
check_cmd_timeout = "1s"
verify_cmd_timeout = "1s"
reload_cmd_timeout = "1s"
min_reload_interval = "0s"
`);

export function resource(name: string, more: Partial<Resource> = {}): Resource {
  return {
    ...BASE_RESOURCE,
    name,
    position: { file: `/c/conf.d/${name}.toml`, line: 1, column: 1 },
    src: `${name}.hbs`,
    srcPath: `/c/templates/${name}.hbs`,
    dest: `/out/${name}`,
    ...more,
  };
}

function proposed(keys: Readonly<Record<string, string | null>>) {
  return Object.entries(keys).map(([key, value]) => ({ key, value: value ?? undefined }));
}

export interface Ran {
  readonly spec: CommandSpec;
  readonly options: CommandOptions;
}

/** A renderer over a world in memory. */
export class Rig {
  readonly clock = new ManualClock();
  readonly source: ManualSource;
  readonly files: MemoryFiles;
  readonly engine: WordEngine;
  readonly events: RenderEvent[] = [];
  readonly log: string[] = [];
  /** The fields of the lines that a daemon logs by default, with their level and message. */
  readonly lines: object[] = [];
  readonly ran: Ran[] = [];
  /** What a command does; fails unless it answers 0. */
  onRun: (command: string, options: CommandOptions) => number | Promise<number> = () => 0;
  /** What a command prints. */
  output: (command: string) => string = () => '';
  /** How all commands end; undefined: with the exit code of `onRun`. */
  exit: Exit | undefined;
  resolve: (lookup: Lookup) => Promise<LookupResults[Lookup['type']]> = () => Promise.resolve([]);
  readonly service: SimulatedService;
  readonly deps: RenderDeps;
  readonly renderer: Renderer;

  constructor(
    options: {
      files?: MemoryFiles;
      source?: ManualSource;
      accounts?: Accounts;
      isWorldReadable?: (dest: string) => boolean;
      service?: SimulatedService;
      slots?: RolloutSlots;
      deps?: Partial<RenderDeps>;
    } & Partial<RendererSettings> = {},
  ) {
    this.files = options.files ?? new MemoryFiles(['/c/templates', '/out', '/state']);
    this.files.wallMs = () => this.clock.wallMs();
    this.source = options.source ?? new ManualSource();
    this.engine = new WordEngine(this.files);
    this.engine.spend = (ms) => this.clock.advance(ms);
    this.service = (options.service ?? new SimulatedService()).on(this.files);
    const prng = new Prng(7);
    const resolver = { resolve: (lookup: Lookup) => this.resolve(lookup) } as Resolver;
    this.deps = {
      clock: this.clock,
      random: { uint32: () => prng.uint32(), float: () => prng.float() },
      log: this.#logger(),
      files: this.files,
      isWorldReadable: async (dest) => options.isWorldReadable?.(dest) ?? true,
      accounts: options.accounts ?? { user: () => Promise.resolve(33), group: () => Promise.resolve(44) },
      resolver,
      run: (spec, runOptions) => this.#run(spec, runOptions),
      services: (spec) => {
        this.service.spec = spec;
        return this.service;
      },
      slots: options.slots,
      env: {},
      engine: (extension) => Promise.resolve(extension === '.hbs' ? this.engine : undefined),
      ...options.deps,
    };
    this.renderer = new Renderer(this.source, this.deps, {
      templates: '/c/templates',
      stateDirectory: '/state',
      intervalMs: 0,
      onEvent: (event) => this.events.push(event),
      ...options,
    });
  }

  template(name: string, text: string): this {
    this.files.put(`/c/templates/${name}.hbs`, text);
    return this;
  }

  /** Starts the renderer with these resources, and waits for their first reconcile. */
  async start(...resources: readonly Resource[]): Promise<this> {
    await this.renderer.start();
    await this.configure(...resources);
    this.source.sendSnapshot();
    await this.renderer.idle();
    return this;
  }

  configure(...resources: readonly Resource[]): Promise<void> {
    return this.renderer.setConfiguration({ resources, hooks: [], problems: [] });
  }

  async put(keys: Readonly<Record<string, string | null>>): Promise<number> {
    const revision = this.source.put(keys);
    await this.renderer.idle();
    return revision;
  }

  /** What the daemon predicts for a change; null deletes. */
  predict(keys: Readonly<Record<string, string | null>>, more: Partial<PredictionRequest> = {}) {
    const request = { keys: proposed(keys), purpose: 'check', ...more } as const;
    return this.renderer.describeChange(request, this.source.revision, new AbortController().signal);
  }

  /** Why the daemon would refuse a change that waits. */
  refusals(keys: Readonly<Record<string, string | null>>, more: Partial<PredictionRequest> = {}) {
    const request = { keys: proposed(keys), purpose: 'wait', isForWrite: true, ...more } as const;
    return this.renderer.refusals(request, this.source.revision, new AbortController().signal);
  }

  /** Lets timers fire, and what they cause end. */
  async advance(ms: number): Promise<void> {
    this.clock.advance(ms);
    await this.renderer.idle();
  }

  out(name: string): string | undefined {
    return this.files.text(`/out/${name}`);
  }

  /** The commands that ran, as text. */
  get commands(): string[] {
    return this.ran.map(({ spec }) => String(spec));
  }

  status(name: string) {
    this.#checkUnready();
    const found = this.renderer.status().resources.find((one) => one.name === name);
    if (found === undefined) throw new Error(`no resource ${name}`);
    return summarizeStatus(found, this.clock.wallMs());
  }

  statuses() {
    this.#checkUnready();
    return this.renderer.status().resources.map((file) => summarizeStatus(file, this.clock.wallMs()));
  }

  async wait(...args: Parameters<Renderer['wait']>) {
    return summarizeWait(await this.renderer.wait(...args));
  }

  /** The list for health checks is cached, so each scenario that looks at the status also checks that list. */
  #checkUnready(): void {
    const { notableFiles, unlistedPending = 0 } = this.renderer.briefStatus('unready');
    const listed = new Set(notableFiles.map(({ dest }) => dest));
    let counted = 0;
    for (const { dest, status } of this.renderer.status().resources) {
      if (stateName(status) === 'up_to_date' || listed.has(dest)) continue;
      if (stateName(status) !== 'pending' || ++counted > unlistedPending)
        throw new Error(`a health check misses ${dest}`);
    }
  }

  async #run(spec: CommandSpec, options: CommandOptions): Promise<CommandResult> {
    await this.files.step('run', String(spec));
    this.ran.push({ spec, options });
    const exitCode = await this.onRun(String(spec), options);
    await this.files.step('ran', String(spec));
    const exit: Exit =
      options.signal?.aborted === true
        ? { type: 'cancelled' }
        : (this.exit ?? { type: 'exited', code: exitCode });
    return {
      ok: exit.type === 'exited' && exit.code === 0,
      exit,
      output: this.output(String(spec)),
      durationMs: 1,
    };
  }

  #logger(): Log {
    const at =
      (level: keyof Log) =>
      (fields: object, message: string): void => {
        this.log.push(message);
        if (level !== 'debug') this.lines.push({ level, ...fields, message });
      };
    return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
  }
}
