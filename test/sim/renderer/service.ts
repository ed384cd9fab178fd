import type { Preparation, Service } from '../../../src/render/service/service.js';
import type {
  FileChange,
  Health,
  RecheckRequest,
  RestartRequired,
  ServiceChange,
  ServiceResult,
} from '../../../src/render/service/types.js';
import { hasDefect, parse } from './content.js';
import type { Dice } from './dice.js';
import type { Process } from './process.js';
import type { Program } from './program.js';
import type { World } from './world.js';

const TIMEOUT_MS = 30_000;

type Outcome = Pick<ServiceResult, 'status' | 'reason' | 'notified' | 'restartRequired'>;

const IGNORED: RestartRequired = {
  cause: 'comparison',
  reason: 'it has kept the old file',
  role: '',
  process: '',
  settings: '',
  content: '',
};

/** What one process of confetd sees of a service, and does to it. It keeps the promises of `Service`, and no others. */
export class SimulatedService implements Service {
  readonly #world: World;
  readonly #process: Process;
  readonly #program: Program;
  readonly #dice: Dice;

  constructor(world: World, process: Process, program: Program) {
    this.#world = world;
    this.#process = process;
    this.#program = program;
    this.#dice = world.fork();
  }

  health(): Promise<Health> {
    return this.#process.call('health', async () => {
      this.#world.checks.rates.onOperation();
      await this.#process.delay();
      const { state, fault, generation } = this.#program;
      const status = state === 'running' && fault === 'unreachable' ? 'unknown' : state;
      return {
        status,
        reason: `it is ${status}`,
        generation: status === 'running' ? generation : undefined,
      };
    });
  }

  prepare(files: readonly FileChange[]): Promise<Preparation> {
    return this.#process.call('prepare', async () => {
      this.#world.checks.rates.onOperation();
      await this.#process.delay();
      const conflicting = files.filter(({ after }) => hasDefect(after?.toString(), '!port'));
      return {
        method: this.#canUpdate(files) ? 'runtime' : 'reload',
        pressure: this.#dice.pick([undefined, 0, 0.5, 1.5]),
        conflicts: new Map(conflicting.map(({ dest }) => [dest, 'the port is in use'])),
      };
    });
  }

  apply(change: ServiceChange, signal: AbortSignal): Promise<ServiceResult> {
    const { trace, checks } = this.#world;
    const { name } = this.#program;
    return this.#process.call(`apply ${name}`, async () => {
      checks.rates.onAttempt(`reload of ${name}`);
      const end = checks.reloads.begin(this.#program);
      trace.add(name, `apply (${change.purpose}) ${change.files.map(({ dest }) => dest).join(' ')}`);
      await this.#process.delay(this.#dice.duration(1, 50), signal);
      const type = change.purpose === 'change' && this.#canUpdate(change.files) ? 'update' : 'reload';
      const first = await this.#process.effect(() => this.#notify(change, signal));
      const outcome = await this.#observe(first, change, signal);
      const {
        status,
        reason,
        notified,
        restartRequired = new Map(),
      } = await this.#process.effect(() => outcome);
      trace.add(name, `${status}: ${reason}`);
      this.#world.count(`${status} activations`);
      if (restartRequired.size > 0) this.#world.count('activations that are not in effect');
      if (status !== 'active') checks.files.onFailure();
      const isFinal = status !== 'rejected' && !signal.aborted;
      for (const file of isFinal ? this.#filesOf(change) : []) {
        file.isUnproven = status !== 'active';
        file.isRestartRequired ||= restartRequired.has(file.dest);
      }
      end(status === 'active' && restartRequired.size === 0, type === 'update' || reason === 'updated');
      if (status === 'rejected' && notified && change.purpose === 'change')
        checks.reloads.onRejected(this.#program);
      const step = { type, ok: status !== 'rejected', text: reason, durationMs: 1 } as const;
      return {
        status,
        reason,
        notified,
        output: '',
        steps: notified ? [step] : [],
        ...(isFinal && { restartRequired }),
      };
    });
  }

  recheck({ files }: RecheckRequest): Promise<ReadonlyMap<string, RestartRequired>> {
    return this.#process.call('recheck', async () => {
      this.#world.checks.rates.onOperation();
      await this.#process.delay();
      return new Map(
        files
          .filter((file) => this.#isIgnored(file))
          .map(({ dest, restartRequired }) => [dest, restartRequired]),
      );
    });
  }

  /** Like `compare_cmd`. */
  #isIgnored({ dest }: FileChange): boolean {
    const { loaded, text } = this.#world.file(dest);
    return loaded !== text;
  }

  #filesOf({ files }: ServiceChange) {
    return this.#program.files(files.map(({ dest }) => dest));
  }

  /** Like HAProxy's servers, plain values can be changed in a running service, which can't tell whether it has `before`. */
  #canUpdate(files: readonly FileChange[]): boolean {
    const { hasRuntimeUpdates, state, fault } = this.#program;
    const isPlain = (content: Buffer | undefined) => /^\d+$/.test(parse(content?.toString())?.own ?? '');
    const isUpdate = ({ before, after, isBeforeAssumed }: FileChange): boolean =>
      isPlain(before) && isPlain(after) && isBeforeAssumed !== true;
    return (
      hasRuntimeUpdates &&
      state === 'running' &&
      fault === undefined &&
      files.length > 0 &&
      files.every(isUpdate)
    );
  }

  #notify(change: ServiceChange, signal: AbortSignal): Outcome {
    const program = this.#program;
    const { state, fault } = program;
    if (signal.aborted) return { status: 'unverified', reason: 'confetd stops', notified: false };
    if (state === 'stopped') return { status: 'stopped', reason: 'it was stopped', notified: false };
    if (fault === 'unreachable') return { status: 'rejected', reason: 'it is unreachable', notified: false };
    this.#world.checks.reloads.onReload(
      program,
      change.files.map(({ dest }) => dest),
    );
    if (change.purpose === 'change' && this.#canUpdate(change.files)) {
      for (const { dest, before, after } of change.files) {
        const file = this.#world.file(dest);
        // The model doesn't know what a service has read of a file that is moving.
        const fits = file.isMoving || [before, after].some((content) => content?.toString() === file.loaded);
        file.load(fits ? after?.toString() : `an update of ${file.loaded}`);
      }
      this.#world.checks.rejections.onInput();
      return { status: 'active', reason: 'updated', notified: true };
    }
    if (fault === 'ignoring' && state === 'running') {
      const ignored = change.files.filter((file) => this.#isIgnored(file));
      const restartRequired = new Map(ignored.map(({ dest }) => [dest, IGNORED]));
      return { status: 'active', reason: 'reloaded', notified: true, restartRequired };
    }
    const hasLoaded = !(fault === 'hanging' && this.#dice.chance(0.5)) && program.load(this.#filesOf(change));
    if (fault === 'blind') return { status: 'unverified', reason: 'there is no proof', notified: true };
    if (fault === 'hanging') return { status: 'rejected', reason: 'it hangs', notified: true };
    return { status: hasLoaded ? 'active' : 'rejected', reason: 'reloaded', notified: true };
  }

  /** Waits for the proof, and for the time that the service must stay healthy. */
  async #observe(outcome: Outcome, change: ServiceChange, signal: AbortSignal): Promise<Outcome> {
    if (!outcome.notified) return outcome;
    const proofMs = this.#program.fault === 'hanging' ? TIMEOUT_MS : this.#dice.duration(1, 500);
    const isMonitored = change.purpose === 'change' && outcome.status !== 'rejected';
    await this.#process.delay(proofMs + (isMonitored ? (change.healthyForMs ?? 0) : 0), signal);
    const { state } = this.#program;
    if (signal.aborted) return { ...outcome, status: 'unverified', reason: 'confetd stops' };
    if (state === 'running') return outcome;
    return { ...outcome, status: state === 'stopped' ? 'stopped' : 'rejected', reason: `it is ${state}` };
  }
}
