import { ProcessLeases } from '../../../src/fleet/registration/process-leases.js';
import { SlotCoordinator } from '../../../src/fleet/rollout/slot-coordinator.js';
import { slotStore } from '../../../src/fleet/rollout/slot-store.js';
import { sleep } from '../../../src/lib/io/clock.js';
import type { Log } from '../../../src/lib/io/log.js';
import type { Prng } from '../../../src/lib/prng.js';
import type { RenderPorts } from '../../../src/render/engine/ports/ports.js';
import type { RolloutSlots } from '../../../src/render/engine/ports/rollout.js';
import { Renderer } from '../../../src/render/engine/renderer.js';
import type { ServiceChange } from '../../../src/render/service/types.js';
import type { Resolver } from '../../../src/render/template/lookups.js';
import { MemoryFiles, type Survivors } from '../../unit/render/engine/memory-files.js';
import { resource } from '../../unit/render/engine/rig.js';
import { SimulatedService, SPEC } from '../../unit/render/engine/simulated-service.js';
import { WordEngine } from '../../unit/render/engine/word-engine.js';
import type { RolloutCheck } from '../check/rollout-check.js';
import { ProcessClock, type ProcessTime } from '../process-clock.js';
import type { World } from '../world.js';
import { ClusterApi } from './api.js';
import { KeySource } from './source.js';

/** All hosts render the keys of this directory, and the revision. */
export const DIRECTORY = '/web';
const TEMPLATE = `*${DIRECTORY}/* @rev`;
export const ROLLOUT = 'web';
const FILE = '/out/web';
const HEALTHY_FOR_MS = 2_000;
/** A restored service is only looked at once. */
const RESTORED_MS = 200;
const STOP_MS = 5_000;
const MAX_DOWN_MS = 60_000;

export interface HostOptions {
  readonly name: string;
  /** Distinguishes hosts that have the same name. */
  readonly number: number;
  readonly parallel: number;
  readonly time: ProcessTime;
}

interface Life {
  readonly process: ProcessClock;
  readonly api: ClusterApi;
  readonly renderer: Renderer;
  readonly slots: SlotCoordinator;
}

/**
 * A host outside of the cluster, with a service and with confetd's real renderer, which asks the cluster for the host's
 * slots. The service goes on running when confetd ends.
 */
export class RenderingHost {
  readonly label: string;
  readonly #world: World;
  readonly #check: RolloutCheck;
  readonly #options: HostOptions;
  readonly #prng: Prng;
  readonly #service = new SimulatedService();
  #files = new MemoryFiles(['/c/templates', '/out', '/state']);
  #life: Life | undefined;
  #lives = 0;
  #isRetired = false;

  constructor(world: World, check: RolloutCheck, options: HostOptions) {
    this.#world = world;
    this.#check = check;
    this.#options = options;
    this.#prng = world.fork();
    this.label = `h${options.number}`;
    this.#files.put('/c/templates/web.hbs', TEMPLATE);
    this.#service.endsWhenBad = true;
    this.#service.refuses = ({ web = '' }) => web.includes('!all') || web.includes(`!${this.label}`);
    const apply = this.#service.apply.bind(this.#service);
    this.#service.apply = async (change, signal) => {
      this.#begins(change);
      const result = await apply(change, signal);
      this.#check.ended(this.label, change.purpose, result.status);
      if (this.#life?.api.isCutOff === true) this.#check.disturbed(this.label);
      // Its first file was refused, so the next one is the first.
      if (change.purpose === 'rollback' && this.file === undefined)
        this.#check.started(this.label, undefined);
      this.#say(`${change.purpose}: ${result.status}`);
      return result;
    };
  }

  get file(): string | undefined {
    return this.#files.text(FILE);
  }

  /** Whether the service runs with the file in place. */
  get isWell(): boolean {
    return this.#service.running?.web === this.file;
  }

  start(): void {
    if (this.#life !== undefined || this.#isRetired) return;
    const { number, time } = this.#options;
    const process = new ProcessClock(this.#world.clock, time);
    const api = new ClusterApi(this.#world, process, this.#prng);
    const { clock } = this.#world;
    this.#lives++;
    this.#service.on(this.#files);
    this.#service.during = () => sleep(process, this.#takesMs);
    this.#check.started(this.label, this.file);
    this.#say(`starts, life ${this.#lives}, with ${this.file ?? 'no file'}`);
    const leases = new ProcessLeases(
      { pid: this.#lives, host: number, isRunning: () => false },
      this.#prng.uint32(),
    );
    const ports = { store: slotStore(api), leases, clock: process, random: this.#prng };
    const slots = new SlotCoordinator(() => this.#options.name, ports);
    const asked: RolloutSlots = {
      onAvailable: (listener) => slots.onAvailable(listener),
      acquire: async (request) => {
        const askedMs = clock.monotonicMs();
        const admission = await slots.acquire(request);
        this.#say(admission.status === 'granted' ? 'has a slot' : `${admission.status}: ${admission.reason}`);
        if (admission.status === 'granted') this.#check.granted(this.label, askedMs + request.limitMs);
        return admission;
      },
      release: (rollout, failure) => {
        this.#say(`releases its slot ${failure}`);
        return slots.release(rollout, failure);
      },
    };
    const source = new KeySource(DIRECTORY, api, process);
    const options = { templates: '/c/templates', stateDirectory: '/state', intervalMs: 0 };
    const renderer = new Renderer(source, this.#ports(process, asked), options);
    this.#life = { process, api, renderer, slots };
    void this.#files.crashed.then(() => {
      if (this.#life?.process === process) this.kill();
    });
    process.enter(() => void this.#boot(renderer));
  }

  async #boot(renderer: Renderer): Promise<void> {
    await renderer.start();
    const rollout = { name: ROLLOUT, parallel: this.#options.parallel, healthyForMs: HEALTHY_FOR_MS };
    const resources = [resource('web', { subtrees: [DIRECTORY], service: SPEC, rollout })];
    await renderer.setGeneration({ resources, hooks: [], registers: [], problems: [] });
  }

  #ports(clock: ProcessClock, slots: RolloutSlots): RenderPorts {
    const files = this.#files;
    const engine = new WordEngine(files);
    const unused = () => Promise.reject(new Error('nothing else is needed'));
    return {
      clock,
      random: this.#prng,
      log: this.#log(),
      files,
      isWorldReadable: () => true,
      accounts: { user: unused, group: unused },
      resolver: { resolve: unused } as unknown as Resolver,
      run: unused,
      services: () => this.#service,
      slots,
      env: {},
      engine: () => Promise.resolve(engine),
    };
  }

  #log(): Log {
    const write = (_fields: object, message: string) => this.#say(message.split('\n')[0] ?? '');
    return { debug() {}, info: write, warn: write, error: write };
  }

  get #takesMs(): number {
    return this.#prng.float() * HEALTHY_FOR_MS;
  }

  #begins({ purpose }: Pick<ServiceChange, 'purpose'>): void {
    const file = this.file ?? '';
    this.#say(`${purpose} to ${file}`);
    if (purpose === 'rollback') this.#service.during = () => sleep(this.#clock, RESTORED_MS);
    else this.#service.during = () => sleep(this.#clock, HEALTHY_FOR_MS + this.#takesMs);
    if (purpose === 'change') this.#check.began(this.label, file);
  }

  get #clock(): ProcessClock {
    if (this.#life === undefined) throw new Error('only a running process changes the service');
    return this.#life.process;
  }

  /** Ends confetd, as with SIGKILL. */
  kill(): void {
    this.#say('is killed');
    this.#end();
    this.#files = this.#files.reboot('all');
  }

  /** Ends confetd at one of the next steps of its files or its service. */
  killSoon(steps: number): void {
    this.#files.crashAt = this.#files.steps + steps;
  }

  /** Ends everything on the host. The service starts again with the file that is there. */
  losePower(survivors: Survivors): void {
    this.#end();
    this.#say('loses power');
    this.#restartWith(this.#files.reboot(survivors));
  }

  /** Copies the files and confetd's state. */
  backUp(): MemoryFiles {
    return this.#files.reboot('all');
  }

  /** The whole host is an earlier one. */
  restore(backup: MemoryFiles): void {
    this.#end();
    this.#restartWith(backup.reboot('all'));
    this.#say(`comes back with ${this.file}`);
  }

  #restartWith(files: MemoryFiles): void {
    this.#files = files;
    const contents = { web: this.file ?? '' };
    this.#service.running = this.#service.refuses(contents) ? undefined : contents;
  }

  /** Ends confetd, as with SIGTERM. */
  stop(): void {
    const life = this.#life;
    if (life === undefined) return;
    this.#say('is told to stop');
    const end = async (): Promise<void> => {
      await life.renderer.shutdown(STOP_MS);
      await life.slots.close();
      if (this.#life === life) this.kill();
    };
    life.process.enter(() => void end());
  }

  /** Cuts the host off from the cluster for a while. */
  cutOff(ms: number): void {
    const life = this.#life;
    if (life === undefined) return;
    this.#say(`is cut off for ${ms.toFixed(0)} ms`);
    this.#check.disturbed(this.label);
    life.api.isCutOff = true;
    this.#world.clock.schedule(ms, () => {
      life.api.isCutOff = false;
    });
  }

  pause(ms: number): void {
    const process = this.#life?.process;
    if (process === undefined || process.paused) return;
    this.#say(`is paused for ${ms.toFixed(0)} ms`);
    this.#check.disturbed(this.label);
    process.pause();
    this.#world.clock.schedule(ms, () => process.resume());
  }

  /** Ends all faults. */
  recover(): void {
    this.#files.crashAt = Number.POSITIVE_INFINITY;
    if (this.#life !== undefined) this.#life.api.isCutOff = false;
    this.#life?.process.resume();
    this.start();
  }

  /** Switches the host off for good. */
  retire(): void {
    this.#isRetired = true;
    this.#end();
  }

  /** Confetd is started again later, at times long after its slot. */
  #end(): void {
    if (this.#life === undefined) return;
    this.#life.process.die();
    this.#life = undefined;
    this.#check.disturbed(this.label);
    this.#world.clock.schedule(this.#prng.float() ** 3 * MAX_DOWN_MS, () => this.start());
  }

  #say(what: string): void {
    this.#world.trace.add(this.label, what);
  }
}
