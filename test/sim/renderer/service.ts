import { systemError } from '../../../src/lib/errors.ts';
import type { Timer } from '../../../src/lib/io/clock.ts';
import type { ServiceSpec } from '../../../src/services/types.ts';
import type { SimulatedProcess } from '../../unit/services/simulated-host.ts';
import { mainFileOf, type ProgramConfig } from './confd.ts';
import { hasDefect, startupSettingOf } from './content.ts';
import type { Dice } from './dice.ts';
import { MAX_RETRY_MS } from './files.ts';
import type { ManagedFile, Text } from './managed-file.ts';
import { type Contents, Program } from './program.ts';
import type { World } from './world.ts';

const WORKER = 'worker';
/** With four old workers, reloads are delayed. */
const WORKER_BYTES = 2 ** 26;

/** How long a change may go on after an activation, as with a rollback and its check. */
const END_OF_CHANGE_MS = 1_000;

/** confetd sees no crash loop once a main process has run for this long. */
const STABLE_MS = 10_000;

/** Each service with workers listens on a port of its own, from this one on. */
const FIRST_PORT = 8_000;

/** A reload that somebody has asked for. `named` are the files that confetd does so for. */
interface Request {
  readonly by: 'confetd' | 'hand';
  readonly named: readonly string[];
}

/** A program with a main process, a PID file and a log, which is all that confetd's service layer sees of it. */
export class SimulatedService extends Program {
  /** How it differs from nginx, whose recipe conf.d names. */
  readonly spec: Partial<ServiceSpec> & Pick<ServiceSpec, 'healthyForMs'>;
  /** Whether it can take some changes without a reload. */
  readonly hasRuntimeUpdates: boolean;
  /** Whether it rejects all that fails its verification, and keeps running then. */
  readonly isStrict: boolean;
  /** Undefined if confetd doesn't observe its listening sockets. */
  readonly port: number | undefined;
  /** Called once, when confetd next stops it. */
  onStop: (() => void) | undefined;
  /** When a restart by confetd last ended. */
  restartedAtMs = Number.NEGATIVE_INFINITY;
  /** Whether it exits on files that it can't load, instead of keeping the old ones. */
  readonly #isFragile: boolean;
  /** Whether a reload replaces its workers. If not, it reopens its socket, and only a start shows in its generation. */
  readonly #hasWorkers: boolean;
  /** How long it runs with a file that has the defect `!late`. */
  readonly #crashDelayMs: number;
  readonly #dice: Dice;
  readonly #pidFile: string;
  readonly #logFile: string;
  #main: SimulatedProcess | undefined;
  #worker: SimulatedProcess | undefined;
  /** The reload in progress. Signals that arrive meanwhile cause one more. */
  #reload: { readonly timer: Timer; next?: Request } | undefined;
  #crash: Timer | undefined;
  #hasRejected = false;
  /** When it last left each state. */
  readonly #leftAtMs = new Map<Program['state'], number>();
  /** When its last main process was started, the length of that series, and when a series last had three. */
  #spawnedAtMs = Number.NEGATIVE_INFINITY;
  #replacements = 0;
  #loopedAtMs = Number.NEGATIVE_INFINITY;
  /** When its last slow start ended. */
  #startedSlowlyAtMs = Number.NEGATIVE_INFINITY;
  /** Another process on the same port, which runs with the files that were in place at its start. */
  #second: { readonly process: SimulatedProcess; readonly contents: Contents } | undefined;
  /** A slow start that hasn't ended. The service counts as stopped until then. */
  #starting: { readonly process: SimulatedProcess; readonly timer: Timer; finish(): void } | undefined;

  constructor(world: World, config: ProgramConfig) {
    super(world, config);
    const { name } = config;
    const dice = world.fork();
    this.#dice = dice;
    this.#isFragile = dice.chance(0.3);
    this.isStrict = !this.#isFragile && dice.chance(0.5);
    this.#hasWorkers = dice.chance(0.75);
    this.hasRuntimeUpdates = this.#hasWorkers && dice.chance(0.5);
    const position = world.confd.programs.findIndex((program) => program.name === name);
    this.port = this.#hasWorkers ? FIRST_PORT + position : undefined;
    this.#crashDelayMs = dice.pick([100, 2_000]);
    this.#pidFile = `/run/${name}.pid`;
    this.#logFile = `/var/log/${name}.log`;
    this.spec = {
      logFile: this.#logFile,
      startCmd: this.#commandLine,
      proof: this.#hasWorkers ? { type: 'workers', title: `^${WORKER}$` } : { type: 'sockets' },
      healthyForMs: dice.pick([0, 500]),
      compareCmd: dice.chance(0.5) ? ['compare', '{{dest}}'] : undefined,
      roles: {},
    };
    world.system.texts.set(this.#logFile, '[notice] installed\n');
    world.system.daemons.set(this.#commandLine, () => this.#startByConfetd());
    this.#spawn();
  }

  /** Whether `!late` takes effect within the recipe's `healthy_for`. */
  get crashesWhileWatched(): boolean {
    return this.#crashDelayMs < this.spec.healthyForMs;
  }

  /** Whether confetd learns of a rejection only by the timeout of its proof, which a stall causes too. */
  get rejectsByTimeout(): boolean {
    return !this.isStrict && !this.#isFragile;
  }

  /** Whether it has rejected the last reload by confetd, and has kept running. */
  get hasRejected(): boolean {
    return this.#hasRejected;
  }

  /** Whether it has been in this state at some time from `sinceMs` on. A restart that confetd has completed is no stop. */
  hasBeen(state: Program['state'], sinceMs: number): boolean {
    return this.state === state || (this.#leftAtMs.get(state) ?? -1) >= sinceMs;
  }

  /** Whether, from `sinceMs` on, its main process has been a young one that was the third replacement in quick succession. */
  seemsToLoop(sinceMs: number): boolean {
    return this.#loopedAtMs + STABLE_MS >= sinceMs;
  }

  /** Whether it has been starting, or confetd has been changing it, at some time from `sinceMs` on. */
  wasInTransition(sinceMs: number): boolean {
    const isStarting = this.#starting !== undefined || this.#startedSlowlyAtMs >= sinceMs;
    const { checks, diskFaults } = this.world;
    const isSlow = this.fault === 'hanging' || diskFaults.mayStall(sinceMs);
    return (
      isStarting ||
      checks.reloads.hasReloadedSince(this, sinceMs - (isSlow ? MAX_RETRY_MS : END_OF_CHANGE_MS))
    );
  }

  override start(): void {
    this.stop();
    this.beforeLoadByHand();
    this.#start({ by: 'hand', named: [] });
  }

  override reloadByHand(): void {
    if (this.state === 'running') this.#beginReload({ by: 'hand', named: [] });
  }

  /** The new process reads the files at once. For a long time, it then has neither a PID file nor signal handlers. */
  override restartSlowly(): void {
    if (this.state === 'stopped') return;
    const { system, clock, trace } = this.world;
    this.stop();
    this.beforeLoadByHand();
    this.world.count('slow starts');
    trace.add(this.name, 'begins a slow start');
    const contents = this.read();
    const process = system.start('nginx', {
      title: this.#commandLine,
      handlesSignalsAtMs: Number.POSITIVE_INFINITY,
      onSignal: (signal) => {
        if (signal === 'SIGTERM' || signal === 'SIGKILL') this.#endSlowStart();
      },
    });
    const finish = (): void => {
      this.#starting?.timer.cancel();
      this.#starting = undefined;
      this.#startedSlowlyAtMs = clock.monotonicMs();
      this.beforeLoadByHand();
      this.#start({ by: 'hand', named: [] }, contents, process);
    };
    this.#starting = { process, finish, timer: clock.schedule(this.#dice.duration(100, 90_000), finish) };
  }

  override startSecondInstance(): void {
    if (this.state !== 'running' || this.port === undefined || this.#second !== undefined) return;
    const { system, clock, trace } = this.world;
    const second = { process: system.start('other'), contents: this.read() };
    system.listen(second.process, this.port);
    this.#second = second;
    this.world.count('second instances');
    trace.add(this.name, 'gets a second instance');
    clock.schedule(
      this.#dice.duration(100, 90_000),
      () => this.#second === second && this.#endSecondInstance(),
    );
  }

  /** When the second instance has started, if clients can get another version of the file from it. */
  staleInstanceSinceMs(file: ManagedFile): number | undefined {
    const second = this.#second;
    return second?.contents.get(file) === file.text ? undefined : second?.process.startedAtMs;
  }

  /** See docs/guarantees.md: confetd can tell that by the age of the workers, to within 10 ms. */
  override isOlderThan({ dest }: ManagedFile): boolean {
    const { disk, clock } = this.world;
    if (this.#worker === undefined || this.#reload !== undefined) return false;
    const fileAgeMs = clock.wallMs() - (disk.inode(dest)?.changedAtMs ?? 0);
    return clock.monotonicMs() - this.#worker.startedAtMs > fileAgeMs + 10;
  }

  /** Ends what somebody else has left running. */
  settle(): void {
    this.#starting?.finish();
    this.#endSecondInstance();
  }

  stop(): void {
    this.#exit('stopped');
    this.world.system.texts.delete(this.#pidFile);
  }

  /** Leaves the PID file behind. */
  crash(): void {
    if (this.state === 'running') this.#exit('crashed');
  }

  protected override isValid(texts: readonly Text[]): boolean {
    const isRejected = (text: Text): boolean =>
      hasDefect(text, '!port') || (this.isStrict && hasDefect(text, '!verify'));
    return super.isValid(texts) && !texts.some(isRejected);
  }

  get #commandLine(): string {
    return `nginx -c ${mainFileOf(this.name)}`;
  }

  #onSignal(signal: NodeJS.Signals): void {
    const { checks } = this.world;
    if (this.fault === 'unreachable') throw systemError('EPERM', 'kill');
    const named = checks.services.onAction(this, signal === 'SIGHUP' ? 'reload' : 'stop');
    this.#hasRejected = false;
    if (signal === 'SIGHUP') this.#beginReload({ by: 'confetd', named });
    else this.#stopByConfetd();
  }

  #stopByConfetd(): void {
    this.stop();
    this.onStop?.();
    this.onStop = undefined;
  }

  #startByConfetd(): { readonly exitCode: number; readonly output: string } {
    if (this.state === 'running' || this.#starting !== undefined)
      return { exitCode: 1, output: 'Address already in use\n' };
    this.#start({ by: 'confetd', named: this.world.checks.services.onAction(this, 'start') });
    return { exitCode: this.#main === undefined ? 1 : 0, output: '' };
  }

  #endSecondInstance(): void {
    if (this.#second === undefined) return;
    this.world.system.kill(this.#second.process.pid);
    this.world.trace.add(this.name, 'loses its second instance');
    this.#second = undefined;
  }

  #endSlowStart(): void {
    this.#starting?.timer.cancel();
    if (this.#starting === undefined) return;
    this.world.system.kill(this.#starting.process.pid);
    this.#startedSlowlyAtMs = this.world.clock.monotonicMs();
    this.#starting = undefined;
  }

  #start({ by, named }: Request, contents = this.read(named), process?: SimulatedProcess): void {
    this.#spawn(process);
    // During a slow start, conf.d may have given a file to another program.
    const own = this.files(named);
    const taken = [...contents].filter(([file]) => own.includes(file));
    if (this.accepts(contents)) this.#run(new Map(taken), by, false);
    else this.#reject(contents, true);
    // The main file never leaves its service, so a start takes its startup setting even while conf.d changes.
    const main = this.world.file(mainFileOf(this.name));
    if (this.state === 'running' && main.isRestartRequired)
      main.load(contents.has(main) ? contents.get(main) : main.text);
    this.world.checks.services.onStart(this);
  }

  /** The files are read at once, but take effect only at the end. */
  #beginReload(request: Request): void {
    const { clock } = this.world;
    if (this.#reload !== undefined) {
      this.#reload.next = this.#reload.next?.by === 'confetd' ? this.#reload.next : request;
      return;
    }
    if (request.by === 'hand') this.beforeLoadByHand();
    const contents = this.read(request.named);
    const durationMs =
      this.fault === 'hanging' ? this.#dice.duration(2_000, 50_000) : this.#dice.duration(1, 500);
    if (this.fault === 'hanging' && !this.isStrict) this.#log('[error] a timer has expired');
    const untilMs = clock.monotonicMs() + durationMs;
    Object.assign(this.#main ?? {}, { busyUntilMs: untilMs, blocksSignalsUntilMs: untilMs });
    const timer = clock.schedule(durationMs, () => {
      const { next } = this.#reload ?? {};
      this.#reload = undefined;
      this.#endReload(contents, request);
      if (next !== undefined && this.state === 'running') this.#beginReload(next);
    });
    this.#reload = { timer };
  }

  #endReload(contents: Contents, { by, named }: Request): void {
    if (by === 'hand') this.loadedByHandAtMs = this.world.clock.monotonicMs();
    if (!this.accepts(contents)) {
      this.#reject(contents, this.#isFragile);
      this.#hasRejected ||= by === 'confetd' && !this.#isFragile;
      return;
    }
    const isIgnoring = this.fault === 'ignoring' && this.spec.compareCmd !== undefined && by === 'confetd';
    // conf.d may have given a file to another program meanwhile.
    const own = isIgnoring ? [] : this.files(named);
    const taken = [...contents].filter(
      ([file, text]) => own.includes(file) && startupSettingOf(text) === startupSettingOf(file.loaded),
    );
    this.#replaceWorker();
    this.#run(new Map(taken), by, by === 'hand' && !this.#hasWorkers);
  }

  #run(contents: Contents, by: Request['by'], isHidden: boolean): void {
    const { clock, checks } = this.world;
    const late = [...contents].filter(([, text]) => hasDefect(text, '!late'));
    const causes = late.filter(([{ loaded }, text]) => text !== loaded).map(([file]) => file);
    const onCrash = by === 'confetd' ? checks.services.onLoaded(this, causes) : undefined;
    this.load(contents, isHidden);
    this.#crash?.cancel();
    if (late.length === 0) return;
    this.#crash = clock.schedule(this.#crashDelayMs, () => {
      this.crash();
      onCrash?.();
    });
  }

  #reject(contents: Contents, exits: boolean): void {
    const lacksPort = [...contents.values()].some((text) => hasDefect(text, '!port'));
    const error = lacksPort ? 'Address already in use' : 'invalid';
    this.#log(`[emerg] ${error}`);
    if (exits) this.crash();
  }

  #log(line: string): void {
    const { texts } = this.world.system;
    texts.set(this.#logFile, `${texts.get(this.#logFile)}${line}\n`);
  }

  #spawn(process?: SimulatedProcess): void {
    const { system, clock } = this.world;
    const nowMs = clock.monotonicMs();
    this.#replacements = nowMs - this.#spawnedAtMs > 2 * STABLE_MS ? 1 : this.#replacements + 1;
    this.#spawnedAtMs = nowMs;
    if (this.#replacements >= 3) this.#loopedAtMs = nowMs;
    this.#main = process ?? system.start('nginx', { title: this.#commandLine });
    this.#main.handlesSignalsAtMs = 0;
    this.#main.onSignal = (signal) => this.#onSignal(signal);
    if (this.port !== undefined) system.listen(this.#main, this.port);
    system.texts.set(this.#pidFile, String(this.#main.pid));
    this.#replaceWorker();
    this.#become('running');
  }

  #replaceWorker(): void {
    const { system, clock } = this.world;
    const [main, old] = [this.#main as SimulatedProcess, this.#worker];
    if (!this.#hasWorkers) {
      main.sockets.clear();
      system.listen(main, 80);
      return;
    }
    const { pid } = main;
    this.#worker = system.start('nginx', {
      parent: pid,
      group: pid,
      title: WORKER,
      memoryBytes: WORKER_BYTES,
    });
    if (old === undefined) return;
    old.title = `${WORKER} is shutting down`;
    clock.schedule(this.#dice.duration(1, 10_000), () => system.kill(old.pid));
  }

  #exit(state: 'stopped' | 'crashed'): void {
    if (this.#main !== undefined) this.world.system.kill(this.#main.pid);
    this.#endSlowStart();
    this.#endSecondInstance();
    this.#reload?.timer.cancel();
    this.#crash?.cancel();
    this.#main = undefined;
    this.#worker = undefined;
    this.#reload = undefined;
    this.#become(state);
  }

  #become(state: Program['state']): void {
    if (state === this.state) return;
    this.world.trace.add(this.name, `is ${state}`);
    this.stateSinceMs = this.world.clock.monotonicMs();
    if (this.state === 'stopped' && this.world.checks.services.hasStopped(this))
      this.restartedAtMs = this.stateSinceMs;
    else this.#leftAtMs.set(this.state, this.stateSinceMs);
    this.state = state;
    const { causes, checks } = this.world;
    const isDuringChange = state === 'stopped' && checks.services.isActivating(this);
    for (const file of this.files()) causes.set('stop during a change', file, isDuringChange);
  }
}
