import { isDeepStrictEqual } from 'node:util';
import type { BootedHost, Suite } from '../../../support/booted-host.ts';
import type { Run } from './results.ts';
import { type FileStatus, poll, type Texts, TrialHost } from './trial-host.ts';
import { KINDS, type Outcome, type Trial, type Trials } from './types.ts';

/** Old workers may accept a few more connections after a reload. */
const DELAY_MS = 2_000;
/** Many units count as started before their daemon answers. */
const START_MS = 30_000;

const REFUSED = ['CheckFailed', 'VerifyFailed', 'ServiceConflict', 'KeyUnusable'];

/** The outcome that a status reports, or a description of it if it is none that a trial may have. */
function outcomeOf(files: readonly FileStatus[], wasRestarted: boolean): string {
  const codes = files.flatMap(({ reason, warnings }) =>
    [reason, reason?.cause, ...warnings].flatMap((each) => each?.code ?? []),
  );
  const isInEffect = !codes.includes('RestartRequired');
  if (codes.includes('ServiceFailed') || codes.includes('NotRunning')) return codes.join(', ');
  if (codes.includes('ServiceRejected')) return isInEffect ? 'rolled back' : 'rolled back, not in effect';
  if (codes.some((code) => REFUSED.includes(code)))
    return wasRestarted ? 'refused, but restarted' : 'refused';
  if (!isInEffect) return 'not in effect';
  if (files.some(({ state }) => state !== 'up_to_date')) return codes.join(', ');
  if (codes.includes('Unverified')) return 'unverified';
  return wasRestarted ? 'restarted' : 'applied';
}

function expectedOutcome({ kind, outcome, allowRestart }: Trial, suite: Suite): Outcome {
  if (outcome !== undefined) return typeof outcome === 'string' ? outcome : outcome[suite];
  return kind === 'restart' && allowRestart ? 'restarted' : KINDS[kind];
}

function describeStatus(files: readonly FileStatus[]): string {
  const lines = files.map(({ dest, state, reason, warnings }) =>
    [`${dest}: ${state}`, ...[reason ?? [], warnings].flat().map((each) => JSON.stringify(each))].join(
      '\n  ',
    ),
  );
  return lines.join('\n');
}

/** The trials of one recipe in one host. It goes on after a fault, so that one run shows all of them. */
export class TrialRun {
  readonly faults: string[] = [];
  readonly #booted: BootedHost;
  readonly #host: TrialHost;
  readonly #data: Trials;
  readonly #suite: Suite;
  /** The last good files, and what the daemon serves with them. */
  #texts: Texts = {};
  #serves: string;

  constructor(booted: BootedHost, data: Trials, suite: Suite) {
    this.#booted = booted;
    this.#host = new TrialHost(booted, data);
    this.#data = data;
    this.#suite = suite;
    this.#serves = data.serves;
  }

  async run(): Promise<Run> {
    await this.#step('the start', () => this.#start());
    const trials: Run['trials'] = [];
    if (this.faults.length > 0) return { version: '', trials };
    const { data } = this.#data;
    if (data !== undefined) await this.#step('the checks', () => this.#checkWithData(data));
    for (const trial of this.#data.trials) {
      if (trial.suites?.includes(this.#suite) === false) continue;
      const outcome = expectedOutcome(trial, this.#suite);
      await this.#step(`${trial.kind}: ${trial.name}`, () => this.#try(trial, outcome));
      trials.push({ kind: trial.kind, name: trial.name, outcome });
    }
    await this.#step('the reboot', () => this.#reboot());
    return { version: (await this.#booted.sh(this.#data.version)).trim(), trials };
  }

  /** Runs a step, and adds the journal of that time to its faults. */
  async #step(name: string, step: () => Promise<void>): Promise<void> {
    const [count, since] = [this.faults.length, Date.now() / 1000];
    await step();
    this.#expect(
      'the unit',
      await poll(
        () => this.#host.unitState(),
        (state) => state === 'active',
        10_000,
      ),
      'active',
    );
    if (this.faults.length === count) return;
    const { stdout } = await this.#booted.run(`journalctl --since @${since} --lines 25 --output cat`);
    this.faults.push([`=== ${name}`, ...this.faults.splice(count), `journal:\n${stdout}`].join('\n'));
  }

  async #start(): Promise<void> {
    this.#texts = await this.#host.start();
    await poll(
      () => this.#host.ask(),
      (answer) => answer !== '',
      START_MS,
    );
    await this.#host.configure(false);
    await this.#expectUpToDate('at first');
    await this.#expectServed('at first', START_MS);
  }

  /**
   * Runs the checks of all files, and `service try`, and expects them to leave the daemon's data as it was. The daemon
   * is stopped meanwhile, so that nothing else can change the data, or repair it.
   */
  async #checkWithData({ fill, directories }: NonNullable<Trials['data']>): Promise<void> {
    const { unit } = this.#data;
    const empty = await this.#host.checksums(directories);
    // A socket would start the daemon again.
    await this.#script(`${fill}\nsystemctl stop $(systemctl show --value -p TriggeredBy ${unit}) ${unit}`);
    const filled = await this.#host.checksums(directories);
    if (isDeepStrictEqual(filled, empty)) this.faults.push(`no data was added to ${directories.join(', ')}`);

    const tried = await this.#host.tryService();
    if (!tried.includes('passes its check'))
      this.faults.push(`no check passed in \`service try\`:\n${tried}`);
    this.#expect('the data after `service try`', await this.#host.checksums(directories), filled);
    const changed = Object.entries(this.#texts).map(([name, text]) => [name, text && `${text}\n`]);
    const names = Object.keys(this.#texts).filter((name) => this.#texts[name]);
    const earlier = await this.#host.lastChecks(names);
    await this.#host.put(Object.fromEntries(changed));
    if (isDeepStrictEqual(await this.#host.lastChecks(names), earlier))
      this.faults.push('no check ran for the changed files');
    await this.#host.put(this.#texts);
    this.#expect('the data after the checks', await this.#host.checksums(directories), filled);

    await this.#script(`systemctl start ${unit}`);
    await this.#expectServed('after the checks', START_MS);
    await this.#expectUpToDate('after the checks');
  }

  async #try(trial: Trial, expected: Outcome): Promise<void> {
    await this.#host.configure(trial.allowRestart ?? false);
    if (trial.before !== undefined) await this.#script(trial.before);
    const texts = await this.#host.resolve(trial.change);
    const invocation = await this.#host.invocation();
    const { code, output } = await this.#host.put(texts);
    const status = await this.#host.status();
    const outcome = outcomeOf(status, invocation !== (await this.#host.invocation()));
    const described = describeStatus(status);
    this.#expect('the outcome', outcome, expected, `${output}${described}`);
    if (trial.says?.test(described) === false)
      this.faults.push(`the status lacks ${trial.says}:\n${described}`);

    const hasFailed = outcome !== 'not in effect' && status.some(({ state }) => state === 'failed');
    if (outcome !== 'not in effect') this.#expect('whether --wait failed', code !== 0, hasFailed, output);
    const previous = this.#serves;
    if (!hasFailed) {
      this.#texts = { ...this.#texts, ...texts };
      this.#serves = trial.serves ?? previous;
    }
    const names = Object.keys(texts);
    const good = Object.fromEntries(names.map((name) => [name, this.#texts[name] ?? null]));
    // confetd puts a refused fragment in place again for a moment when it retries.
    const onDisk = await poll(
      () => this.#host.onDisk(names),
      (each) => isDeepStrictEqual(each, good),
      DELAY_MS,
    );
    this.#expect('the files', onDisk, good);

    if (outcome.endsWith('not in effect')) {
      // Otherwise confetd may retry the rejected change after the restart, and the daemon needs another one.
      if (hasFailed) await this.#host.put(good);
      if ((await this.#host.ask()) === this.#serves)
        this.faults.push('"not in effect", but the daemon serves it');
      await this.#script(`systemctl reset-failed ${this.#data.unit}; systemctl restart ${this.#data.unit}`);
      await this.#expectServed('after a restart by hand', START_MS);
    } else {
      await this.#expectServed(`after "${outcome}"`, this.#data.delayMs ?? DELAY_MS);
      if (hasFailed) await this.#host.put(good);
    }
    if (hasFailed || outcome === 'not in effect') {
      await this.#expectUpToDate('afterwards');
      await this.#expectServed('afterwards', this.#data.delayMs ?? DELAY_MS);
    }
    if (trial.after !== undefined) await this.#script(trial.after);
  }

  async #reboot(): Promise<void> {
    await this.#booted.reboot();
    await this.#booted.run('systemctl is-system-running --wait');
    await this.#expectServed('after the reboot', START_MS);
    await this.#expectUpToDate('after the reboot');
  }

  async #script(script: string): Promise<void> {
    const { code, stdout, stderr } = await this.#booted.run(script);
    if (code !== 0) this.faults.push(`${script}\nexited with ${code}: ${stdout}${stderr}`);
  }

  async #expectServed(when: string, withinMs: number): Promise<void> {
    const answer = await poll(
      () => this.#host.ask(),
      (each) => each === this.#serves,
      withinMs,
    );
    this.#expect(`what the daemon serves ${when}`, answer, this.#serves);
  }

  async #expectUpToDate(when: string): Promise<void> {
    const isUpToDate = (files: readonly FileStatus[]) =>
      ['applied', 'unverified'].includes(outcomeOf(files, false));
    const status = await poll(() => this.#host.status(), isUpToDate, 15_000);
    if (!isUpToDate(status)) this.faults.push(`not up to date ${when}:\n${describeStatus(status)}`);
  }

  #expect(what: string, actual: unknown, expected: unknown, details = ''): void {
    if (isDeepStrictEqual(actual, expected)) return;
    this.faults.push(
      `${what}: ${JSON.stringify(actual)}, expected ${JSON.stringify(expected)}\n${details}`.trim(),
    );
  }
}
