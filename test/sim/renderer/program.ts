import type { ProgramConfig } from './confd.js';
import { fitTogether, hasDefect } from './content.js';
import type { ManagedFile, Text } from './managed-file.js';
import type { World } from './world.js';

const LATE_CRASH_MS = 2_000;

/**
 * - `failing`: its checks and its verification fail, whatever the files are.
 * - `rejecting`: so do its reloads.
 * - `hanging`: its commands and reloads run into their timeouts.
 * - `unreachable`: it can't be notified.
 * - `blind`: nothing shows whether a service has loaded its files.
 * - `ignoring`: a running service accepts reloads, but keeps the files that it has.
 */
export const PROGRAM_FAULTS = [
  'failing',
  'rejecting',
  'hanging',
  'unreachable',
  'blind',
  'ignoring',
] as const;

/** Something that reads files: a service, or what a `reload_cmd` reloads. It outlives confetd. */
export class Program {
  readonly name: string;
  readonly kind: ProgramConfig['kind'];
  /** Whether a service exits on files that it can't load, instead of keeping the old ones. */
  readonly #isFragile: boolean;
  /** Whether its verification notices files that don't fit together. If not, only its reload does. */
  readonly #verifiesFit: boolean;
  /** Whether a service can take some changes without a reload. */
  readonly hasRuntimeUpdates: boolean;
  /** Whether a reload of a service replaces its workers. If not, only a start shows in its generation. */
  readonly #hasWorkers: boolean;
  /** Only a service is ever anything but running. */
  state: 'running' | 'stopped' | 'crashed' = 'running';
  stateSinceMs = Number.NEGATIVE_INFINITY;
  fault: (typeof PROGRAM_FAULTS)[number] | undefined;
  readonly #world: World;
  /** When somebody else last had it load its files. */
  loadedByHandAtMs = Number.NEGATIVE_INFINITY;
  /** How often it has accepted its files, and how often it has started. */
  #loads = 0;
  #starts = 0;

  constructor(world: World, { name, kind }: ProgramConfig) {
    const dice = world.fork();
    this.#world = world;
    this.name = name;
    this.kind = kind;
    this.#isFragile = kind === 'service' && dice.chance(0.3);
    this.#verifiesFit = dice.chance(0.6);
    this.#hasWorkers = dice.chance(0.75);
    this.hasRuntimeUpdates = this.#hasWorkers && dice.chance(0.4);
  }

  /** See `Health.generation`. Nothing shows that of a program with a `reload_cmd`. */
  get generation(): string | undefined {
    if (this.kind !== 'service' || this.state !== 'running') return undefined;
    return String(this.#hasWorkers ? this.#loads : this.#starts);
  }

  /** The files that it reads. One that is moving between programs counts only if confetd names it. */
  files(named: readonly string[] = []): readonly ManagedFile[] {
    return this.#world.destinations.filter(({ dest, isMoving, treatment }) =>
      isMoving ? named.includes(dest) : treatment?.program.name === this.name,
    );
  }

  verifies(texts: readonly Text[]): boolean {
    return (
      !texts.some((text) => hasDefect(text, '!check', '!verify')) &&
      (!this.#verifiesFit || fitTogether(texts))
    );
  }

  /** Reads the files in place, and starts if it isn't running. Returns whether it has accepted them. */
  load(files: readonly ManagedFile[], by: 'confetd' | 'hand' = 'confetd'): boolean {
    const texts = files.map(({ text }) => text);
    const isValid = fitTogether(texts) && !texts.some((text) => hasDefect(text, '!check', '!load'));
    if (!isValid || this.fault === 'rejecting') {
      this.#world.trace.add(this.name, `rejects ${texts.join(' | ')}`);
      if (this.#isFragile || this.state !== 'running') this.#become('crashed');
      return false;
    }
    this.#world.trace.add(this.name, `loads ${texts.join(' | ')}`);
    const { generation } = this;
    if (this.state !== 'running') this.#starts++;
    this.#become('running');
    const load = ++this.#loads;
    if (files.some(({ text, loaded }) => text !== loaded)) this.#world.checks.rejections.onInput();
    for (const file of files) file.load(file.text, by === 'hand' && generation === this.generation);
    if (this.kind === 'service' && texts.some((text) => hasDefect(text, '!late'))) {
      this.#world.clock.schedule(LATE_CRASH_MS, () => {
        if (load === this.#loads) this.crash();
      });
    }
    return true;
  }

  /** Starts it without confetd: by hand, or when the host boots. */
  start(): void {
    if (this.kind === 'service') this.#become('stopped');
    this.#loadByHand();
  }

  startByHand(): void {
    if (this.state !== 'running') this.start();
  }

  restartByHand(): void {
    if (this.kind !== 'none' && this.state !== 'stopped') this.start();
  }

  /** As a log rotation does. */
  reloadByHand(): void {
    if (this.kind !== 'none' && this.state === 'running' && this.fault !== 'ignoring') this.#loadByHand();
  }

  stop(): void {
    this.#become('stopped');
  }

  crash(): void {
    if (this.state === 'running') this.#become('crashed');
  }

  #loadByHand(): void {
    const { trace, checks, clock } = this.#world;
    trace.add(this.name, 'gets a signal from somebody else');
    this.loadedByHandAtMs = clock.monotonicMs();
    checks.rates.onStimulus();
    checks.reloads.beforeLoadByHand(this);
    this.load(this.files(), 'hand');
  }

  #become(state: Program['state']): void {
    if (state === this.state) return;
    this.#world.trace.add(this.name, `is ${state}`);
    this.state = state;
    this.stateSinceMs = this.#world.clock.monotonicMs();
  }
}
