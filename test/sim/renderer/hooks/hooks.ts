import { sleep } from '../../../../src/lib/io/clock.ts';
import type { RunCommand } from '../../../../src/lib/subprocess/types.ts';
import type { Problem } from '../../../../src/proto/generated/render.ts';
import { stateName } from '../../../../src/proto/render-status.ts';
import type { Hook } from '../../../../src/render/confdir/types.ts';
import type { RendererSession, SessionDeps } from '../../../../src/render/index.ts';
import { HookCheck } from '../check/hook-check.ts';
import type { Dice } from '../dice.ts';
import type { Process } from '../process.ts';
import type { World } from '../world.ts';
import { HOOK_COMMAND, RECEIVER_FAULTS, SimulatedHook } from './hook.ts';
import { receivers } from './receivers.ts';

const WAIT_MS = 120_000;
/** Longer than a timeout and the longest backoff. */
const RECOVERY_MS = 300_000;
const JOBS = ['1', '2', '3', '4'];

type Action = (check: HookCheck) => void;

/** The hooks of the host: their part of each daemon, what is done to them, and what is asked about them. */
export class Hooks {
  /** How often a definition has been edited. */
  edits = 0;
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
      (check) => this.#loseJobs(check),
    ];
    const change = (check: HookCheck): void => this.#changeJobs(check);
    const ask = (): void => void this.#status().catch(world.onError);
    this.#actions = [change, change, change, ask, ...faults.filter(() => dice.chance(0.6))];
    this.#traceDefinitions();
  }

  get checks(): readonly HookCheck[] {
    return Object.values(this.#checks);
  }

  get definitions(): readonly Hook[] {
    return this.checks.map(({ hook }) => hook.definition);
  }

  /** Returns what a new daemon needs for its hooks. `runOther` runs the commands of files. */
  onDaemon(process: Process, runOther: RunCommand): Pick<SessionDeps, 'run' | 'send' | 'maxQueuedEvents'> {
    for (const check of this.checks) check.onDaemon();
    const { run, send } = receivers(this.#world, process, this.#checks);
    return {
      run: (command, options) => (command === HOOK_COMMAND ? run : runOther)(command, options),
      send,
      // With a short queue, a hook often has to catch up from the history.
      maxQueuedEvents: this.#dice.pick([1, 3, 10_000]),
    };
  }

  /** The daemon has reported that the state of a hook has changed. */
  onChange(session: RendererSession, name: string): void {
    for (const { hook, state, block, skippedGap } of session.hooks.reports()) {
      if (hook.name !== name) continue;
      const check = this.checkOf(hook.subtrees);
      check.onState(state);
      if (skippedGap !== undefined) check.onGapWarning(skippedGap);
      if (block?.kind === 'vanished') check.onDoubt(false);
    }
  }

  /** `accept` without a name ends the blocks of all hooks, but skips no failed run. */
  onAcceptAll(session: RendererSession): void {
    for (const { hook, block } of session.hooks.reports())
      if (block !== undefined) this.checkOf(hook.subtrees).onBlockAccepted();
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

  /** Waits for a revision as `put --wait` or `wait` do. */
  async wait(revision: number): Promise<void> {
    const { host, keys, trace } = this.#world;
    const { process, session } = host.daemon ?? {};
    if (process === undefined || session === undefined) return;
    const changed = keys.changes(revision, revision).map(({ key }) => key);
    const options = this.#dice.pick([{ keys: changed }, {}, { includesEarlier: true }]);
    const response = await process.call('wait for hooks', () => session.wait(revision, WAIT_MS, options));
    const { timedOut, problems } = response;
    const answer = timedOut ? 'timed out' : problems.map(({ subject }) => subject).join(' ') || 'success';
    const isOfHook = ({ subject }: Problem) => this.checks.some(({ hook }) => subject.startsWith(hook.kind));
    trace.add('wait', `hooks for revision ${revision}, ${JSON.stringify(options)}: ${answer}`);
    const isForAll = 'includesEarlier' in options;
    // If only files have failed, the hooks are checked all the same.
    if (!this.#world.checks.waits.isSuccess(response) && (timedOut || problems.some(isOfHook))) return;
    for (const check of this.checks) check.onWait(isForAll ? 0 : revision, revision);
  }

  /** Once the faults have ended and the files are applied, only a refusal or a guard needs an operator. */
  async recover(): Promise<void> {
    const { clock } = this.#world;
    const isBehind = ({ check, reason }: { check: HookCheck; reason: string }) =>
      reason !== '' || !check.hasReceivedAll;
    for (let waitedMs = 0; waitedMs < RECOVERY_MS; waitedMs += 5_000) {
      const statuses = await this.#status();
      if (!statuses.some(isBehind)) break;
      for (const { check, reason } of statuses) {
        if (reason === 'HookRefused') await this.#operate(check, 'retry');
        if (reason === 'TooFewKeys') await this.#operate(check, 'accept');
        // A doubted hook that has a key again must not need an operator, so it gets the time to read that key.
        if (reason !== 'KeysMissing' || waitedMs < RECOVERY_MS / 2) continue;
        check.onDoubt(true);
        await this.#operate(check, 'accept');
      }
      await sleep(clock, 5_000);
    }
    for (const { check, reason } of await this.#status()) check.onRecovered(reason);
  }

  /** Checks the hooks that are up to date. Returns the reason of each, which is '' for those. */
  async #status(): Promise<readonly { readonly check: HookCheck; readonly reason: string }[]> {
    const { daemon } = this.#world.host;
    if (daemon === undefined) return [];
    const { hooks } = await daemon.process.request('status', () => daemon.session.status());
    return hooks.map(({ subtrees, status }) => {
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

  /** Deletes all jobs, and the history that would show it. */
  #loseJobs({ hook }: HookCheck): void {
    const { keys } = this.#world;
    keys.put(Object.fromEntries(JOBS.map((job) => [`${hook.directory}/${job}`, undefined])));
    keys.compact();
  }

  #breakReceiver({ hook }: HookCheck): void {
    hook.fault = hook.fault === undefined ? this.#dice.pick(RECEIVER_FAULTS) : undefined;
    this.#world.trace.add('fault', `the ${hook.kind} is ${hook.fault ?? 'working'}`);
  }

  #edit({ hook }: HookCheck): void {
    hook.edit(this.#dice);
    this.edits++;
    this.#traceDefinitions();
    this.#world.host.notifyOfEdit();
  }

  /** Runs `retry` or `accept` with the name of a hook. */
  async #operate(check: HookCheck, verb: 'retry' | 'accept'): Promise<void> {
    const { host, checks } = this.#world;
    const report = host.daemon?.session.hooks
      .reports()
      .find(({ hook }) => this.checkOf(hook.subtrees) === check);
    if (report === undefined) return;
    const { name } = report.hook;
    checks.rates.onStimulus();
    if (verb === 'accept') check.onAccept(report.state, report.block !== undefined);
    await host.request(`${verb} ${name}, which is ${report.state.is}`, (session) => session[verb](name));
  }

  #traceDefinitions(): void {
    for (const { position: _position, target: _target, ...settings } of this.definitions)
      this.#world.trace.add('edit', `hook ${JSON.stringify(settings)}`);
  }
}
