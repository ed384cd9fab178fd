import { basename } from 'node:path';
import { NodeClock } from '../../../../../src/lib/node/clock.ts';
import { DeferredCheck, REFUSED } from '../../../../../src/services/activation/deferred-check.ts';
import {
  judgeByProbe,
  type ProbeBaseline,
  planProbes,
} from '../../../../../src/services/proof/change-probes.ts';
import { probeKey } from '../../../../../src/services/recipe/probe-settings.ts';
import type {
  ActivationContext,
  ConfigurationInspector,
  Preparation,
  ProcessMonitor,
  Service,
} from '../../../../../src/services/service.ts';
import type {
  FileChange,
  Health,
  NotInEffect,
  Probe,
  RecheckRequest,
  ServiceChange,
  ServiceResult,
  ServiceSpec,
  ServiceStep,
} from '../../../../../src/services/types.ts';
import type { MemoryFiles } from './memory-files.ts';

export const SPEC: ServiceSpec = {
  name: 'web',
  id: 'web /out',
  programs: ['web'],
  pidFile: undefined,
  unit: undefined,
  logFile: undefined,
  reload: { signal: 'SIGHUP' },
  restartFor: [],
  startCmd: undefined,
  listen: [],
  proof: { type: 'exit' },
  probe: undefined,
  reloadTimeoutMs: 1000,
  proofTimeoutMs: 1000,
  healthyForMs: 500,
};

/** Stands for the probe of a test that sets `passesProbe`, but gives no resource a probe. */
const IMPLICIT_PROBE: Probe = { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 1000 };

const NEEDS_RESTART: NotInEffect = {
  cause: 'comparison',
  reason: 'the port is still 80',
  role: 'main',
  process: '100',
  settings: '',
  content: '',
};

/** Its random letters may spell any word. */
const PEM_BLOCK = /-----BEGIN .*?-----END /gs;

type Contents = Readonly<Record<string, string>>;

/**
 * A service that reads all files in /out. It goes on running when confetd ends, and refuses files that contain `bad`,
 * or ends because of them.
 */
export class SimulatedService implements Service, ProcessMonitor {
  readonly process: ProcessMonitor = this;
  /** The contents that it runs with; undefined if it has ended. */
  running: Contents | undefined = {};
  /** Each attempt, such as `change x=1 y=2`. */
  readonly applied: string[] = [];
  /** The request of each attempt. */
  readonly changes: ServiceChange[] = [];
  /** What it was told last. */
  isResumed: boolean | undefined;
  /** As it was last configured. */
  spec = SPEC;
  /** Number of reloads and starts. */
  reloads = 0;
  status: 'runs' | 'is stopped' | 'shows nothing' | 'needs a restart' = 'runs';
  endsWhenBad = false;
  refuses = (contents: Contents): boolean =>
    Object.values(contents).some((content) => content.replace(PEM_BLOCK, '').includes('bad'));
  #baseline: ProbeBaseline = new Map();
  #hasProbes = false;
  /** Undefined if it has no probe. */
  passesProbe: ((contents: Contents, probe: Probe) => boolean) | undefined;
  /** Set by {@link withIncludes}. */
  configuration: ConfigurationInspector | undefined;
  #isIncluded: (dest: string) => boolean = () => true;
  obstacleIn: (content: string) => string | undefined = () => undefined;
  /** Called while it reloads. */
  during: (signal: AbortSignal) => void | Promise<void> = () => {};
  /** Called with the files that it has taken. */
  onTaken: (dests: readonly string[]) => void = () => {};
  needsReload?: (files: readonly FileChange[]) => Promise<boolean>;
  /** Whether confetd has to stop and start it for a change. */
  isRestartedFor: (change: ServiceChange) => boolean = () => false;
  pressure: Preparation['pressure'];
  /** When it runs a deferred check. With `never`, its runtime updates succeed. */
  checks: 'first' | 'beside' | 'never' = 'first';
  /** The files of the last call of `prepare`. */
  prepared: readonly FileChange[] = [];
  /** Overrides the result of `health()`, which otherwise follows `status` and `running`. */
  reportedHealth: Health | undefined;
  /** Undefined if its processes don't show when it has loaded its files. */
  workersStartedAt: number | undefined;
  calls = 0;
  #generation = 0;
  #files: MemoryFiles | undefined;

  /** The file system of the next start of confetd. */
  on(files: MemoryFiles): this {
    this.#files = files;
    this.calls = 0;
    return this;
  }

  /** Makes it read only some files, and say which. Its resources need a `driver`. */
  withIncludes(isIncluded: (dest: string) => boolean): this {
    this.#isIncluded = isIncluded;
    this.configuration = {
      checkContext: () => Promise.reject(new Error('no test has a check_user')),
      readWarnings: () => undefined,
      predict: async () => ({ rejections: new Map() }),
      keyPairs: async () => [],
      findShadowed: async () => new Map(),
      findPossiblyUnused: async () => undefined,
      findUses: async (files) => this.#usesOf(files),
    };
    return this;
  }

  #usesOf(files: readonly FileChange[]) {
    return { unused: new Set(files.map(({ dest }) => dest).filter((dest) => !this.#isIncluded(dest))) };
  }

  async health(): Promise<Health> {
    if (this.reportedHealth !== undefined) return this.reportedHealth;
    if (this.status === 'is stopped') return { status: 'stopped', reason: 'it was stopped' };
    if (this.running === undefined) return { status: 'crashed', reason: 'it has exited' };
    return { status: 'running', reason: 'process 100', generation: String(this.#generation) };
  }

  async prepare(files: readonly FileChange[], probes: readonly Probe[] = []): Promise<Preparation> {
    const conflicts = new Map<string, string>();
    for (const { dest, after } of files) {
      const found = this.obstacleIn(after?.toString() ?? '');
      if (found !== undefined) conflicts.set(dest, found);
    }
    const method = (await this.needsReload?.(files)) === false ? 'runtime' : 'reload';
    this.prepared = files;
    const defersCheck = this.checks !== 'first';
    const staysStopped = this.status === 'is stopped';
    const { pressure } = this;
    this.#hasProbes ||= probes.length > 0;
    const all = probes.length > 0 ? probes : [IMPLICIT_PROBE];
    const failures = await this.repeatProbes(all);
    const isProbed = this.running !== undefined && this.passesProbe !== undefined;
    this.#baseline = new Map(
      (isProbed ? all : []).map(probeKey).map((key) => [key, failures.has(key) ? 'failed' : 'passed']),
    );
    const baseline = { polls: new Map(), probes: probes.length > 0 ? this.#baseline : new Map() };
    const uses = this.configuration && { uses: this.#usesOf(files) };
    return {
      method,
      triesUpdate: method === 'runtime',
      pressure,
      conflicts,
      defersCheck,
      staysStopped,
      baseline,
      ...uses,
    };
  }

  async repeatProbes(probes: readonly Probe[]): Promise<ReadonlyMap<string, string>> {
    const { running, passesProbe } = this;
    const failed = probes.filter((probe) => running && passesProbe?.(running, probe) === false);
    return new Map(failed.map((probe) => [probeKey(probe), 'the probe fails as it did before: status 503']));
  }

  /** Without probes of the resources, any failure rejects a change. */
  async #judgeByProbes(result: ServiceResult, change: ServiceChange): Promise<ServiceResult> {
    const isImplicit = !this.#hasProbes;
    const probes = isImplicit ? [IMPLICIT_PROBE] : (change.probes ?? []);
    const planned = planProbes(this.spec, { ...change, probes }, this.#baseline);
    const warnings = await this.repeatProbes(probes);
    const failed = planned.filter((probe) => warnings.has(probeKey(probe)));
    const worst = failed.find(({ before }) => before !== 'failed') ?? failed[0];
    if (worst === undefined) return result;
    const before = isImplicit && worst.before === 'failed' ? undefined : worst.before;
    return judgeByProbe(
      result,
      { ok: false, text: 'status 503', output: '', before, key: probeKey(worst), warnings },
      change,
    );
  }

  async activate(
    change: ServiceChange,
    { passesCheck, onRestart, preparation, signal }: ActivationContext,
  ): Promise<ServiceResult> {
    if (this.passesProbe !== undefined && change.probes?.length)
      this.#baseline = preparation?.baseline?.probes ?? new Map();
    const check = new DeferredCheck(passesCheck, new NodeClock());
    if (this.checks === 'beside' && !(await check.passes())) return check.overrule(REFUSED);
    if (this.isRestartedFor(change)) await onRestart();
    const result = await this.apply(change, signal);
    if (result.status === 'stopped') await check.passes();
    return check.overrule(result);
  }

  /** Loads the files. Tests replace this method to observe a change, or to give it another result. */
  async apply(change: ServiceChange, signal: AbortSignal): Promise<ServiceResult> {
    const { files, purpose, isResumed } = change;
    if (++this.calls > 1) throw new Error('two calls at a time');
    await this.#files?.step('apply', purpose);
    const contents = this.#read();
    this.isResumed = isResumed;
    this.changes.push(change);
    this.applied.push([purpose, ...Object.entries(contents).map((entry) => entry.join('='))].join(' '));
    await this.during(signal);
    const isUpdate =
      purpose === 'change' && this.needsReload !== undefined && !(await this.needsReload(files));
    const result = this.#take(contents, isUpdate ? 'update' : 'reload', signal);
    if (result.status === 'active') this.onTaken(files.map(({ dest }) => dest));
    await this.#files?.step('applied', purpose);
    this.calls--;
    if (result.status !== 'active') return result;
    const probed = purpose === 'change' ? await this.#judgeByProbes(result, change) : result;
    if (probed.status !== 'active') return probed;
    const ignored = files.filter((file) => this.#isIgnored(file));
    return { ...probed, notInEffect: new Map(ignored.map(({ dest }) => [dest, NEEDS_RESTART])) };
  }

  async loadedAt(): Promise<number | undefined> {
    return this.workersStartedAt;
  }

  async runsSupervised(): Promise<boolean> {
    return false;
  }

  async whyNotStopped(): Promise<string | undefined> {
    return this.status === 'is stopped' ? undefined : 'it is running';
  }

  async recheck({ files }: RecheckRequest): Promise<ReadonlyMap<string, NotInEffect>> {
    return new Map(
      files.filter((file) => this.#isIgnored(file)).map(({ dest, notInEffect }) => [dest, notInEffect]),
    );
  }

  /** A restart or a reload by an operator. */
  restart(): void {
    this.#generation++;
    this.running = this.#read();
  }

  #isIgnored({ dest }: FileChange): boolean {
    return this.status === 'needs a restart' && this.running?.[basename(dest)] !== this.#files?.text(dest);
  }

  #take(contents: Contents, type: ServiceStep['type'], signal: AbortSignal): ServiceResult {
    const answer = (status: ServiceResult['status'], reason: string, output = ''): ServiceResult => {
      const step = { type, ok: status !== 'rejected', text: reason, durationMs: 1 };
      return { status, reason, output, notified: true, steps: status === 'stopped' ? [] : [step] };
    };
    if (this.status === 'is stopped') return answer('stopped', 'it was stopped');
    if (signal.aborted) return answer('unverified', 'confetd stops');
    if (type === 'reload') this.reloads++;
    if (this.refuses(contents)) {
      if (this.endsWhenBad) this.running = undefined;
      return answer('rejected', 'no new workers', 'web: [emerg] bad line');
    }
    if (this.status === 'needs a restart') return answer('active', 'new workers');
    this.running = contents;
    if (type === 'reload') this.#generation++;
    return this.status === 'runs' ? answer('active', 'new workers') : answer('unverified', 'nothing to see');
  }

  #read(): Contents {
    const paths =
      this.#files
        ?.paths('/out')
        .filter((path) => !basename(path).startsWith('.') && this.#isIncluded(path)) ?? [];
    return Object.fromEntries(paths.map((path) => [basename(path), this.#files?.text(path) ?? '']));
  }
}
