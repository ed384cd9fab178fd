import { HostReporter } from '../../../src/fleet/hosts/reporter.ts';
import { ProcessLeases } from '../../../src/fleet/leases/process-leases.ts';
import { Session } from '../../../src/fleet/queue/session.ts';
import { type Handlers, Responder, type ResponderDeps } from '../../../src/fleet/requests/responder.ts';
import { waitHandler } from '../../../src/fleet/requests/wait.ts';
import { SlotCoordinator } from '../../../src/fleet/rollout/slot-coordinator.ts';
import { sleep } from '../../../src/lib/io/clock.ts';
import type { Log } from '../../../src/lib/io/log.ts';
import { type ConfigDirectory, NO_DEFINITIONS } from '../../../src/render/confdir/index.ts';
import { NO_COORDINATOR } from '../../../src/render/hooks/index.ts';
import type { RolloutSlots } from '../../../src/render/reconcile/rollout/rollout-slots.ts';
import { RendererSession, type SessionDeps } from '../../../src/render/session.ts';
import type { ServiceChange } from '../../../src/services/types.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import type { Resolver } from '../../../src/templates/lookups.ts';
import { MemoryFiles, type Survivors } from '../../unit/render/scenarios/support/memory-files.ts';
import { resource } from '../../unit/render/scenarios/support/rig.ts';
import { SimulatedService, SPEC } from '../../unit/render/scenarios/support/simulated-service.ts';
import { WordEngine } from '../../unit/render/scenarios/support/word-engine.ts';
import type { RolloutCheck } from '../check/rollout-check.ts';
import type { WaitCheck } from '../check/wait-check.ts';
import { ProcessClock, type ProcessTime } from '../process-clock.ts';
import type { World } from '../world.ts';
import { ClusterApi } from './api.ts';
import { KeySource } from './source.ts';

/** All hosts render the keys of this directory, the revision, and the version of the template. */
export const DIRECTORY = '/web';
const TEMPLATE = '/c/templates/web.hbs';
const DIRECTORIES = ['/c/templates', '/out', '/state'];
const ROLLOUT = 'web';
const FILE = '/out/web';
const HEALTHY_FOR_MS = 2_000;
/** After a rollback, the service's health is checked only once. */
const ROLLBACK_MS = 200;
const STOP_MS = 5_000;
/** Short enough that hosts expire while they are down. */
const REPORT_TTL_MS = 40_000;
const MAX_DOWN_MS = 60_000;

export interface HostOptions {
  readonly name: string;
  /** Distinguishes hosts that have the same name. */
  readonly number: number;
  readonly parallel: number;
  readonly time: ProcessTime;
  /** If set, the host reports to the cluster, and answers waits. */
  readonly waitCheck: WaitCheck | undefined;
}

interface Incarnation {
  readonly process: ProcessClock;
  readonly api: ClusterApi;
  readonly renderer: RendererSession;
  readonly slots: SlotCoordinator;
  readonly session: Session;
  readonly presence: { readonly reporter: HostReporter; readonly responder: Responder } | undefined;
}

/**
 * A host outside of the cluster, with a simulated service and confetd's real renderer, which acquires rollout slots
 * from the cluster. The service keeps running when confetd exits.
 */
export class RenderingHost {
  readonly label: string;
  readonly #world: World;
  readonly #check: RolloutCheck;
  readonly #options: HostOptions;
  readonly #prng: Prng;
  readonly #service = new SimulatedService();
  #files = new MemoryFiles(DIRECTORIES);
  #version = 't0';
  #incarnation: Incarnation | undefined;
  #incarnations = 0;
  /** Set while a process watches the templates. */
  #onDeployed: (() => void) | undefined;
  /** The last content that the service has accepted. */
  #loaded: string | undefined;
  #isRetired = false;
  #leftAs: string | undefined;

  constructor(world: World, check: RolloutCheck, options: HostOptions) {
    this.#world = world;
    this.#check = check;
    this.#options = options;
    this.#prng = world.fork();
    this.label = `h${options.number}`;
    this.deploy(this.#version);
    this.#service.endsWhenBad = true;
    this.#service.refuses = ({ web = '' }) => web.includes('!all') || web.includes(`!${this.label}`);
    this.#service.onTaken = () => {
      this.#loaded = this.#service.running?.web;
    };
    const apply = this.#service.apply.bind(this.#service);
    this.#service.apply = async (change, signal) => {
      this.#onApply(change);
      const result = await apply(change, signal);
      this.#check.ended(this.label, change.purpose, result.status);
      if (this.#incarnation?.api.isPartitioned === true) this.#check.interrupted(this.label);
      // The host's first file was rejected and removed, so the next one counts as the first again.
      if (change.purpose === 'rollback' && this.file === undefined)
        this.#check.started(this.label, undefined);
      this.#trace(`${change.purpose}: ${result.status}`);
      return result;
    };
  }

  get file(): string | undefined {
    return this.#files.text(FILE);
  }

  /** That of the running process, if the host reports. */
  get reporter(): HostReporter | undefined {
    return this.#incarnation?.presence?.reporter;
  }

  get starts(): number {
    return this.#incarnations;
  }

  /** The name under which the host has left, until its replacement starts. */
  get leftAs(): string | undefined {
    return this.#leftAs;
  }

  /** Whether the service runs with the file in place. */
  get isHealthy(): boolean {
    return this.#service.running?.web === this.file;
  }

  start(): void {
    if (this.#incarnation !== undefined || this.#isRetired) return;
    const { number, time } = this.#options;
    const process = new ProcessClock(this.#world.clock, time);
    const api = new ClusterApi(this.#world, process, this.#prng);
    const { clock } = this.#world;
    this.#incarnations++;
    this.#leftAs = undefined;
    this.#service.on(this.#files);
    this.#service.during = () => sleep(process, this.#randomDelayMs);
    this.#check.started(this.label, this.file);
    this.#trace(`starts, incarnation ${this.#incarnations}, with ${this.file ?? 'no file'}`);
    const leases = new ProcessLeases(
      { pid: this.#incarnations, host: number, isRunning: () => false },
      this.#prng,
    );
    const ports = { api, leases, clock: process, random: this.#prng, log: this.#log() };
    const session = new Session(ports);
    const slots = new SlotCoordinator(() => this.#options.name, { ...ports, session });
    const observedSlots: RolloutSlots = {
      onAvailable: (listener) => slots.onAvailable(listener),
      acquire: async (request) => {
        const requestedMs = clock.monotonicMs();
        this.#check.asked(this.label);
        const admission = await slots.acquire(request);
        this.#trace(
          admission.status === 'granted'
            ? 'acquires a slot'
            : `${admission.status}: ${JSON.stringify(admission.reason)}`,
        );
        // The first files of a host need no slot.
        if (admission.status === 'granted')
          this.#check.granted(this.label, request.isInUse ? requestedMs + request.limitMs : 0);
        return admission;
      },
      report: async (report) => {
        const { outcome } = report;
        if (outcome !== undefined) this.#trace(`releases its slot: ${outcome.type}`);
        const onReported = outcome?.type === 'failed' ? this.#check.reporting(this.label) : undefined;
        await slots.report(report);
        onReported?.();
      },
    };
    const source = new KeySource(DIRECTORY, api, process);
    const options = {
      templates: '/c/templates',
      stateDirectory: '/state',
      intervalMs: 0,
      onEvent: () => presence?.reporter.changed(),
    };
    const renderer = new RendererSession(source, this.#ports(process, observedSlots), options);
    const started = new Promise<RendererSession>((resolve) =>
      process.enter(() => resolve(renderer.start().then(() => renderer))),
    );
    const presence: Incarnation['presence'] = this.#announce(started, ports);
    this.#incarnation = { process, api, renderer, slots, session, presence };
    void this.#files.crashed.then(() => {
      if (this.#incarnation?.process === process) this.kill();
    });
  }

  #announce(
    started: Promise<RendererSession>,
    ports: Omit<ResponderDeps, 'name'> & { readonly leases: ProcessLeases },
  ) {
    const { name, waitCheck } = this.#options;
    if (waitCheck === undefined) return undefined;
    const reporter = new HostReporter(
      { name, version: 'sim', ttlMs: REPORT_TTL_MS },
      { ...ports, status: async () => (await started).briefStatus('reported') },
    );
    const handler = waitHandler({ wait: async (...args) => (await started).wait(...args) });
    const wait: Handlers['wait'] = async (request, revision, signal) => {
      const answer = await handler(request, revision, signal);
      if (answer === undefined) return undefined;
      this.#trace(`answers for revision ${request.revision}: ${JSON.stringify(answer)}`);
      waitCheck.answered(revision, name, answer, { file: this.file, loaded: this.#loaded });
      return answer;
    };
    const responder = new Responder(
      {
        wait,
        files: async () => undefined,
        control: async () => undefined,
        drain: async () => undefined,
      },
      {
        ...ports,
        name: () => reporter.reportedAs,
        flushReport: (hasProblems) => reporter.flush(hasProblems),
      },
    );
    return { reporter, responder };
  }

  #confdir(): ConfigDirectory {
    const rollout = { name: ROLLOUT, parallel: this.#options.parallel, healthyForMs: HEALTHY_FOR_MS };
    const resources = [resource('web', { subtrees: [DIRECTORY], service: SPEC, rollout })];
    return {
      digest: async () => this.#version,
      watch: async ({ onChange }) => {
        this.#onDeployed = onChange;
        return {
          close: async () => {
            this.#onDeployed = undefined;
          },
        };
      },
      parseCopies: () => [],
      read: async () => ({ ...NO_DEFINITIONS, resources, problems: [] }),
    };
  }

  #ports(clock: ProcessClock, slots: RolloutSlots): SessionDeps {
    const files = this.#files;
    const engine = new WordEngine(files);
    const unused = () => Promise.reject(new Error('nothing else is needed'));
    return {
      clock,
      random: this.#prng,
      log: this.#log(),
      files,
      isWorldReadable: async () => true,
      accounts: { user: unused, group: unused },
      resolver: { resolve: unused } as unknown as Resolver,
      run: unused,
      send: unused,
      coordinator: NO_COORDINATOR,
      confdir: this.#confdir(),
      storePosition: async () => undefined,
      services: () => this.#service,
      slots,
      env: {},
      engine: () => Promise.resolve(engine),
    };
  }

  #log(): Log {
    const write = (_fields: object, message: string) => this.#trace(message.split('\n')[0] ?? '');
    return { debug() {}, info: write, warn: write, error: write };
  }

  get #randomDelayMs(): number {
    return this.#prng.float() * HEALTHY_FOR_MS;
  }

  #onApply({ purpose }: Pick<ServiceChange, 'purpose'>): void {
    const file = this.file ?? '';
    this.#trace(`${purpose} to ${file}`);
    if (purpose === 'rollback') this.#service.during = () => sleep(this.#clock, ROLLBACK_MS);
    else this.#service.during = () => sleep(this.#clock, HEALTHY_FOR_MS + this.#randomDelayMs);
    if (purpose === 'change') this.#check.began(this.label, file);
  }

  get #clock(): ProcessClock {
    if (this.#incarnation === undefined) throw new Error('only a running process changes the service');
    return this.#incarnation.process;
  }

  /** Installs a version of the template. Like a value, one that ends with `!all` is rejected. */
  deploy(version: string): void {
    this.#version = version;
    this.#files.put(TEMPLATE, `*${DIRECTORY}/* @rev ${version}`);
    const incarnation = this.#incarnation;
    if (incarnation === undefined || this.#onDeployed === undefined) return;
    this.#trace(`gets the template ${version}`);
    incarnation.process.enter(() => this.#onDeployed?.());
  }

  /** Replaces the machine with a new one of the same name, which has only the template. */
  rebuild(): void {
    this.#terminate();
    this.#trace('is rebuilt');
    this.#restartWith(new MemoryFiles(DIRECTORIES));
    this.deploy(this.#version);
  }

  stopService(): void {
    this.#trace('has its service stopped');
    this.#service.status = 'is stopped';
  }

  startService(): void {
    if (this.#service.status === 'runs') return;
    this.#trace('has its service started');
    this.#service.status = 'runs';
    this.#restartWith(this.#files);
  }

  /** Simulates SIGKILL. */
  kill(): void {
    this.#trace('is killed');
    this.#terminate();
    this.#files = this.#files.reboot('all');
  }

  /** Kills confetd at one of the next steps of its files or its service. */
  killSoon(steps: number): void {
    this.#files.crashAt = this.#files.steps + steps;
  }

  /** Simulates a power loss. The service starts again with the file that is there. */
  losePower(survivors: Survivors): void {
    this.#terminate();
    this.#trace('loses power');
    this.#restartWith(this.#files.reboot(survivors));
  }

  /** Copies the files and confetd's state. */
  backUp(): MemoryFiles {
    return this.#files.reboot('all');
  }

  /** Restores the whole host from a backup, as with the snapshot of a virtual machine. */
  restore(backup: MemoryFiles): void {
    this.#terminate();
    this.#restartWith(backup.reboot('all'));
    this.#trace(`comes back with ${this.file}`);
  }

  #restartWith(files: MemoryFiles): void {
    this.#files = files;
    const contents = { web: this.file ?? '' };
    this.#service.running = this.#service.refuses(contents) ? undefined : contents;
    this.#loaded = this.#service.running?.web;
  }

  /**
   * Stops the host as with --ephemeral. Its service stops after `serviceMs`, which may be too late. If the host leaves, a
   * new machine of the same name replaces it.
   */
  leave(serviceMs: number): void {
    const incarnation = this.#incarnation;
    const { waitCheck } = this.#options;
    if (incarnation?.presence === undefined || waitCheck === undefined) return;
    const { renderer, process, presence } = incarnation;
    process.schedule(serviceMs, () => this.stopService());
    // What counts is the last look at the service: the end of all faults may start it again while the records are deleted.
    let serviceRuns = true;
    const whyServicesMayRun = async (): Promise<string | undefined> => {
      const reason = await renderer.renderer.whyServicesMayRun();
      serviceRuns = this.#service.status !== 'is stopped';
      return reason;
    };
    this.stop(async () => {
      if (await presence.reporter.leave(whyServicesMayRun)) {
        waitCheck.left(presence.reporter.name, serviceRuns);
        this.#leftAs = presence.reporter.name;
        this.rebuild();
      }
      this.#service.status = 'runs';
      this.#restartWith(this.#files);
    });
  }

  /** Simulates SIGTERM. `lastStep` runs when the host has stopped reporting. */
  stop(lastStep?: () => Promise<void>): void {
    const incarnation = this.#incarnation;
    if (incarnation === undefined) return;
    this.#trace('receives SIGTERM');
    const shutDown = async (): Promise<void> => {
      await incarnation.renderer.shutdown(STOP_MS);
      this.#check.interrupted(this.label);
      incarnation.presence?.responder.close();
      await incarnation.presence?.reporter.close();
      await incarnation.slots.close();
      await incarnation.session.close();
      await lastStep?.();
      if (this.#incarnation === incarnation) this.kill();
    };
    incarnation.process.enter(() => void shutDown());
  }

  /** Partitions the host from the cluster for a while. */
  partition(ms: number): void {
    const incarnation = this.#incarnation;
    if (incarnation === undefined) return;
    this.#trace(`is partitioned for ${ms.toFixed(0)} ms`);
    this.#check.interrupted(this.label);
    incarnation.api.isPartitioned = true;
    this.#world.clock.schedule(ms, () => {
      incarnation.api.isPartitioned = false;
    });
  }

  pause(ms: number): void {
    const process = this.#incarnation?.process;
    if (process === undefined || process.paused) return;
    this.#trace(`is paused for ${ms.toFixed(0)} ms`);
    this.#check.interrupted(this.label);
    process.pause();
    this.#world.clock.schedule(ms, () => process.resume());
  }

  /** Ends all faults. */
  recover(): void {
    this.#files.crashAt = Number.POSITIVE_INFINITY;
    if (this.#incarnation !== undefined) this.#incarnation.api.isPartitioned = false;
    this.#incarnation?.process.resume();
    this.startService();
    this.start();
  }

  /** Switches the host off for good. */
  retire(): void {
    this.#isRetired = true;
    this.#terminate();
  }

  /** Ends the process and schedules a restart, sometimes long after the host's slot has expired. */
  #terminate(): void {
    if (this.#incarnation === undefined) return;
    this.#incarnation.process.die();
    this.#incarnation = undefined;
    this.#onDeployed = undefined;
    this.#check.interrupted(this.label);
    this.#world.clock.schedule(this.#prng.float() ** 3 * MAX_DOWN_MS, () => this.start());
  }

  #trace(event: string): void {
    this.#world.trace.add(this.label, event);
  }
}
