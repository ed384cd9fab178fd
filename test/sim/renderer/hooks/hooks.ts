import { sleep, withDeadline } from '../../../../src/lib/io/clock.js';
import { RenderStatusResponse, RenderWaitResponse } from '../../../../src/proto/generated/render.js';
import { stateName } from '../../../../src/proto/render-status.js';
import type { Source } from '../../../../src/render/backends/source.js';
import type { Hook } from '../../../../src/render/confdir/types.js';
import { HookSet, NO_COORDINATOR } from '../../../../src/render/hooks/index.js';
import {
  type RenderDeps,
  type Renderer,
  StateDirectory,
  withHookOutcomes,
  withHooks,
} from '../../../../src/render/index.js';
import { HookCheck } from '../check/hook-check.js';
import type { Dice } from '../dice.js';
import { STATE_DIRECTORY } from '../host.js';
import type { Process } from '../process.js';
import type { World } from '../world.js';
import { RECEIVER_FAULTS, SimulatedHook } from './hook.js';
import { receivers } from './receivers.js';

const WAIT_MS = 120_000;
/** Longer than a timeout and the longest backoff. */
const RECOVERY_MS = 300_000;
const JOBS = ['1', '2', '3', '4'];

type Action = (check: HookCheck) => void;

/** The hooks of the host: their part of each daemon, what is done to them, and what is asked about them. */
export class Hooks {
  readonly #world: World;
  readonly #dice: Dice;
  readonly #checks: { readonly command: HookCheck; readonly webhook: HookCheck };
  /** What the nemesis may do in this run. */
  readonly #actions: readonly Action[];

  constructor(world: World) {
    const dice = world.fork();
    this.#world = world;
    this.#dice = dice;
    const checkOf = (kind: SimulatedHook['kind']) => new HookCheck(world, new SimulatedHook(kind, dice));
    this.#checks = { command: checkOf('command'), webhook: checkOf('webhook') };
    const faults: readonly Action[] = [
      (check) => this.#breakReceiver(check),
      (check) => void this.#operate(check, dice.pick(['retry', 'accept'])).catch(world.onError),
      (check) => this.#edit(check),
      () => world.keys.compact(),
    ];
    const change = (check: HookCheck): void => this.#changeJobs(check);
    this.#actions = [change, change, change, () => this.#status(), ...faults.filter(() => dice.chance(0.6))];
    this.#traceDefinitions();
  }

  get checks(): readonly HookCheck[] {
    return Object.values(this.#checks);
  }

  get definitions(): readonly Hook[] {
    return this.checks.map(({ hook }) => hook.definition);
  }

  /** The hooks of a new daemon, with the dependencies that main/threads/renderer/server.ts gives them. */
  start(process: Process, renderer: Renderer, source: Source, deps: RenderDeps): HookSet {
    for (const check of this.checks) check.onDaemon();
    return new HookSet({
      ...deps,
      ...receivers(this.#world, process, this.#checks),
      source,
      // With a short queue, a hook often has to catch up from the history.
      maxQueuedEvents: this.#dice.pick([1, 3, 10_000]),
      files: renderer.forHooks,
      pauses: renderer.pauses,
      hasSensitiveKey: () => false,
      readFile: async (path) => (await deps.files.read(path))?.content,
      stateFiles: new StateDirectory(deps.files, STATE_DIRECTORY, deps.log),
      coordinator: NO_COORDINATOR,
      onChange: ({ hook, state }) => this.checkOf(hook.subtrees).onState(state),
    });
  }

  /** The check of the hook that reads these subtrees. */
  checkOf(subtrees: readonly string[]): HookCheck {
    const { command, webhook } = this.#checks;
    return subtrees.includes(command.hook.directory) ? command : webhook;
  }

  /** Called by the nemesis with each of its own actions, so that the two meet. */
  disturb(): void {
    while (this.#dice.chance(0.6)) this.#dice.pick(this.#actions)(this.#dice.pick(this.checks));
  }

  heal(): void {
    for (const { hook } of this.checks) hook.fault = undefined;
  }

  /** Waits for a revision as `put --wait` or `render wait` do. */
  async wait(revision: number): Promise<void> {
    const { host, keys, trace } = this.#world;
    const { process, hooks } = host.daemon ?? {};
    if (process === undefined || hooks === undefined) return;
    const changed = keys.changes(revision, revision).map(({ key }) => key);
    const options = this.#dice.pick([{ keys: changed }, {}, { includesEarlier: true }]);
    const outcomes = await process.call('wait for hooks', () =>
      withDeadline(process.clock, WAIT_MS, undefined, (signal) => hooks.wait(revision, options, signal)),
    );
    const { timedOut, problems } = withHookOutcomes(RenderWaitResponse.fromPartial({}), outcomes);
    const answer = outcomes.map(({ outcome, report }) => `${report.hook.name} ${outcome}`).join(', ');
    trace.add('wait', `hooks for revision ${revision}, ${JSON.stringify(options)}: ${answer}`);
    const isForAll = 'includesEarlier' in options;
    // `render wait` also fails for a hook that is stuck on an earlier change.
    const isStuck = isForAll && outcomes.some(({ outcome }) => outcome === 'failedEarlier');
    if (timedOut || problems.length > 0 || isStuck) return;
    for (const check of this.checks) check.onWait(isForAll ? 0 : revision, revision);
  }

  /** Once the faults have ended and the files are applied, only a refusal or a guard needs an operator. */
  async recover(): Promise<void> {
    const { clock } = this.#world;
    const isBehind = ({ check, reason }: { check: HookCheck; reason: string }) =>
      reason !== '' || !check.hasReceivedAll;
    for (let waitedMs = 0; waitedMs < RECOVERY_MS && this.#status().some(isBehind); waitedMs += 5_000) {
      for (const { check, reason } of this.#status()) {
        if (reason === 'HookRefused') await this.#operate(check, 'retry');
        if (['KeysMissing', 'TooFewKeys'].includes(reason)) await this.#operate(check, 'accept');
      }
      await sleep(clock, 5_000);
    }
    for (const { check, reason } of this.#status()) check.onRecovered(reason);
  }

  /** Checks the hooks that are up to date. Returns the reason of each, which is '' for those. */
  #status(): readonly { readonly check: HookCheck; readonly reason: string }[] {
    const reports = this.#world.host.daemon?.hooks?.reports() ?? [];
    return withHooks(RenderStatusResponse.fromPartial({}), reports).hooks.map(({ subtrees, status }) => {
      const check = this.checkOf(subtrees);
      if (stateName(status) !== 'up_to_date') return { check, reason: status?.reason?.code ?? '' };
      check.onUpToDate();
      return { check, reason: '' };
    });
  }

  /** One revision, which creates, changes or deletes keys that no file reads, or puts their values again. */
  #changeJobs({ hook }: HookCheck): void {
    const { keys, onError } = this.#world;
    const dice = this.#dice;
    const jobs = dice.chance(0.3) ? JOBS.filter(() => dice.chance(0.8)) : [dice.pick(JOBS)];
    const values = jobs.map((job) => {
      const key = `${hook.directory}/${job}`;
      const fresh = String(keys.revision + 1);
      return [key, dice.pick([fresh, fresh, 'same', undefined])] as const;
    });
    const revision = keys.put(Object.fromEntries(values));
    if (dice.chance(0.5)) this.wait(revision).catch(onError);
  }

  #breakReceiver({ hook }: HookCheck): void {
    hook.fault = hook.fault === undefined ? this.#dice.pick(RECEIVER_FAULTS) : undefined;
    this.#world.trace.add('fault', `the ${hook.kind} is ${hook.fault ?? 'working'}`);
  }

  #edit({ hook }: HookCheck): void {
    hook.edit(this.#dice);
    this.#traceDefinitions();
    this.#world.host.notifyOfEdit();
  }

  /** Does what `render retry` and `render accept` do for the name of a hook. */
  async #operate(check: HookCheck, verb: 'retry' | 'accept'): Promise<void> {
    const { host, trace, checks } = this.#world;
    const { process, hooks } = host.daemon ?? {};
    const report = hooks?.reports().find(({ hook }) => this.checkOf(hook.subtrees) === check);
    if (process === undefined || hooks === undefined || report === undefined) return;
    const { name } = report.hook;
    trace.add('admin', `${verb} ${name}, which is ${report.state.is}`);
    checks.rates.onStimulus();
    if (verb === 'retry') return void hooks.retry(name);
    check.onAccept(report.state);
    await process.request(`accept ${name}`, async () => (await hooks.skip(name)) || hooks.accept(name));
  }

  #traceDefinitions(): void {
    for (const { position: _position, target: _target, ...settings } of this.definitions)
      this.#world.trace.add('edit', `hook ${JSON.stringify(settings)}`);
  }
}
