import { ConfetdError, mapConcurrently, messageOf } from '../../lib/index.js';
import type {
  RenderStatusResponse,
  RenderWaitResponse,
  RenderWhyResponse,
} from '../../proto/generated/render.js';
import type { Source } from '../backends/index.js';
import { Mirror } from '../backends/index.js';
import type { ReservedDirectory } from '../confdir/index.js';
import { type Generation, NO_DEFINITIONS, QUIET_PERIOD_MS } from '../confdir/index.js';
import { Adoption } from './adoption.js';
import { type ConfdCopy, SavedConfiguration } from './config/saved-configuration.js';
import { Templates } from './config/templates.js';
import type { RenderDeps } from './deps.js';
import type { KeysChanged } from './keys/changes.js';
import { type KeyEvent, KeyFeed } from './keys/feed.js';
import { KeyRetention } from './keys/retention.js';
import { createContext, type PassContext, type PassOptions } from './pass/context.js';
import { runPass } from './pass/pipeline.js';
import { settle } from './pass/settle.js';
import { Report } from './report/report.js';
import { Reporter } from './report/reporter.js';
import { Agenda } from './schedule/agenda.js';
import type { ReloadGroup } from './schedule/reload-group.js';
import { editedTargets, Targets } from './schedule/targets.js';
import { Redactions } from './sensitive/redactions.js';
import type { RenderEvent } from './status/events.js';
import type { Trigger } from './target/due.js';
import type { Target } from './target/target.js';

export interface RendererOptions {
  /** CONFDIR/templates. */
  readonly templates: string;
  /** Directory for the states of destinations; undefined if nothing outlives the process. */
  readonly stateDirectory: string | undefined;
  /** Directories where no file may be whose name comes from a key. */
  readonly reserved?: readonly ReservedDirectory[];
  /** Milliseconds between two reconciles; 0 disables them. */
  readonly intervalMs: number;
  /** If false, a changed template is loaded only with the next generation, not before it is rendered. */
  readonly watchFiles?: boolean;
  readonly pass?: Partial<PassOptions>;
  /** Called for each event. Must not throw. */
  readonly onEvent?: (event: RenderEvent) => void;
}

/** How often to look whether somebody has edited a file that confetd then leaves as it is, but reports. */
const EDITS_MS = 5_000;
/** Number of templates compiled, and of states written, at the same time. */
const AT_ONCE = 16;

/**
 * Keeps the files of a generation of resources up to date with the keys of a source. A target is worked on until every
 * revision that changed one of its keys is applied, or has failed and is scheduled for a retry. Only targets that read
 * a changed key are rendered again.
 *
 * Every trigger ends in `#enqueue`: changed keys, the agenda's timer, conf.d and the operator. Each reload group then
 * runs one pass after another.
 */
export class Renderer {
  readonly #context: PassContext;
  readonly #intervalMs: number;
  readonly #watchFiles: boolean;
  readonly #stopping = new AbortController();
  readonly #ended = new AbortController();
  readonly #keys: KeyFeed;
  readonly #retention: KeyRetention;
  readonly #targets = new Targets();
  readonly #agenda: Agenda;
  readonly #adoption: Adoption;
  readonly #report: Report;
  readonly #templates: Templates;
  readonly #saved: SavedConfiguration;
  readonly #redactions: Redactions;
  #generation: Generation | undefined;
  /** Resolves when all requested adoptions have ended. They run one after another. */
  #adopting: Promise<void> = Promise.resolve();

  constructor(source: Source, deps: RenderDeps, options: RendererOptions) {
    const { clock, random, log } = deps;
    const { stateDirectory, pass, reserved = [] } = options;
    const mirror = new Mirror();
    const reporter = new Reporter(options);
    this.#intervalMs = options.intervalMs;
    this.#watchFiles = options.watchFiles ?? true;
    this.#redactions = new Redactions(random);
    this.#retention = new KeyRetention({
      clock,
      log,
      readers: (dests) =>
        (dests === undefined ? [...this.#targets] : this.#targetsAt(dests)).flatMap(
          ({ resource: { dest, prefix }, dependencies }) =>
            dependencies === undefined ? [] : { dest, prefix, dependencies },
        ),
      onChange: (dests) => this.#enqueue(this.#targetsAt(dests), 'keys'),
    });
    this.#context = createContext(deps, {
      pass: { postponesReloads: true, holdsWithoutKeys: true, logsDifferences: false, ...pass },
      stateDirectory,
      redactions: this.#redactions,
      mirror,
      history: source.history,
      retention: this.#retention,
      stopping: this.#stopping.signal,
      ended: this.#ended.signal,
      report: reporter.report,
    });
    this.#templates = new Templates(options.templates, deps);
    this.#saved = new SavedConfiguration(this.#context.states, options.templates, log);
    this.#keys = new KeyFeed(source, mirror, this.#retention, clock, (event) => this.#onKeyEvent(event));
    this.#agenda = new Agenda(clock, random, () => this.#wake());
    deps.slots?.onAvailable((rollout) => this.#enqueue(this.#targets.waitingFor(rollout), 'retry'));
    const parts = { context: this.#context, targets: this.#targets, keys: this.#keys };
    this.#adoption = new Adoption({ ...parts, reserved, templates: this.#templates, saved: this.#saved });
    this.#report = new Report({ ...parts, reporter, agenda: this.#agenda, adoption: this.#adoption });
  }

  /**
   * Prepares the state directory and schedules reconciles. Rendering begins once there is a generation and a
   * snapshot. Resolves with the files of conf.d that were in use before the restart.
   */
  async start(): Promise<readonly ConfdCopy[]> {
    await this.#context.states.open();
    await this.#context.pauses.load();
    await this.#retention.open(this.#context.states);
    this.#awaitEndOfPause();
    const { files, templates } = await this.#saved.load();
    this.#templates.restore(templates);
    this.#awaitReconcile();
    return files;
  }

  /** Returns the templates in `paths` that can't be rendered in any version, with the reason. */
  async templateFaults(paths: Iterable<string>): Promise<ReadonlyMap<string, string>> {
    const faults = new Map<string, string>();
    await mapConcurrently([...new Set(paths)], AT_ONCE, async (path) => {
      const { template, error } = await this.#templates.usable(path);
      if (template === undefined && error !== undefined) faults.set(path, error);
    });
    return faults;
  }

  /**
   * Applies a generation, and reports its errors. If a template has an error, its last valid version stays in use
   * (for files of conf.d, see `settle` in confdir/). The file of a removed resource stays; a renamed resource keeps
   * its state. Resolves once all targets are updated; their passes may still be running.
   */
  setGeneration(generation: Generation): Promise<void> {
    return this.#adopt(() => this.#load(generation));
  }

  async #load(generation: Generation): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    this.#generation = generation;
    this.#enqueue(await this.#adoption.adopt(generation), 'configuration');
    // A service may run with files that it has never taken, because confetd was killed. Proving that needs no keys.
    for (const group of this.#targets.groups) if (group.isUnproven) this.#reload(group);
    this.#keys.follow(generation.resources.flatMap(({ subtrees }) => subtrees));
    this.#report.progress();
    await this.#adoption.save(generation);
  }

  #adopt(task: () => Promise<void>): Promise<void> {
    const next = this.#adopting.then(task).then(() => {
      this.#awaitEdits();
      this.#retention.accept(this.#adoption.undeclared(this.#retention.dests));
    });
    this.#adopting = next.catch(() => undefined);
    return next;
  }

  /** Updates the targets after the items of a `for_each` have changed. Fails only on temporary errors. */
  #adoptKeys(task: () => Promise<readonly Target[]>): void {
    this.#adopt(async () => {
      this.#enqueue(await task(), 'configuration');
      this.#report.progress();
    }).catch((error: unknown) => {
      const { log } = this.#context.deps;
      log.error({ error: messageOf(error) }, 'the items of a for_each could not be applied');
    });
  }

  #onKeyEvent(event: KeyEvent): void {
    if (event.type === 'keys') this.#keysChanged(event);
    else if (event.type === 'newest')
      this.#enqueue(
        [...this.#targets].filter(({ heldByKeys }) => heldByKeys === 'behind'),
        'keys',
      );
    else this.#report.source(event);
  }

  /** From a change to its render: no timer and nothing asynchronous, unless `wait` is set. */
  #keysChanged(keys: KeysChanged): void {
    this.#report.committed(keys);
    if (this.#adoption.take(keys)) this.#adoptKeys(() => this.#adoption.expand());
    const { now, later } = this.#targets.touch(keys);
    for (const { key, wait, targets } of later)
      this.#agenda.afterQuiet(key, wait, { type: 'render', targets, trigger: 'change' });
    this.#enqueue(now, keys.names === undefined ? 'keys' : 'change');
    this.#report.progress();
  }

  /** Handles everything that is due. */
  #wake(): void {
    for (const due of this.#agenda.take()) {
      if (due.type === 'render') this.#enqueue(due.targets, due.trigger);
      else if (due.type === 'reload') this.#reload(due.group);
      else if (due.type === 'templates') void this.#loadChangedTemplates();
      else if (due.type === 'reconcile') {
        this.#awaitReconcile();
        this.#enqueue(this.#targets, 'reconcile');
      } else if (due.type === 'edits') {
        void this.lookForEdits(due.targets).then(() => this.#awaitEdits());
      } else {
        if (this.#context.pauses.expire()) this.#resumed();
        this.#awaitEndOfPause();
      }
    }
  }

  /** Makes targets due, and runs their reload groups. */
  #enqueue(targets: Iterable<Target>, trigger: Trigger): void {
    const hasKeys = ({ resource }: Target): boolean => this.#keys.covers(resource.subtrees);
    const complete = new Map<ReloadGroup, boolean>();
    for (const target of targets) {
      // It was removed while it waited.
      if (!this.#targets.has(target)) continue;
      const group = this.#targets.groupOf(target);
      target.because(trigger);
      if (group.atomic && !complete.has(group)) complete.set(group, group.involved.every(hasKeys));
      // Otherwise its keys, or those of its group, arrive with the next snapshot.
      if (!hasKeys(target) || complete.get(group) === false) continue;
      group.add(target);
      group.running ??= this.#run(group);
    }
  }

  #reload(group: ReloadGroup): void {
    group.reloadAgain();
    group.running ??= this.#run(group);
  }

  /** Runs one pass after another until nothing is due. What becomes due during a pass is left to the next one. */
  async #run(group: ReloadGroup): Promise<void> {
    const { signal } = this.#stopping;
    // Everything that becomes due in the same turn joins the pass.
    await Promise.resolve();
    while (group.hasWork(signal.aborted)) {
      await this.#updateInputs(group);
      // A file may change groups until they are locked, so what is due is taken afterwards.
      await group.withLock(() => this.#runPass(group));
    }
    // In the same turn as the last check for work, so nothing can become due in between.
    group.running = undefined;
  }

  async #runPass(group: ReloadGroup): Promise<void> {
    const work = this.#targets.beginPass(group, this.#stopping.signal.aborted);
    for (const target of work.due) this.#agenda.forget(target);
    const pass = await runPass(work, this.#context);
    const settled = settle(group, work, pass, this.#agenda, this.#context);
    this.#targets.endPass(group, work, this.#context.deps.clock.wallMs());
    this.#report.passed(group, settled);
    this.#reviewRetention(work.due);
    for (const target of work.members)
      if (target.isRemoved) this.#adoptKeys(() => this.#adoption.drop(target));
    this.#report.progress();
  }

  /** Files that lose their expired keys after a render need another pass, which callers wait for as well. */
  #reviewRetention(rendered: readonly Target[]): void {
    const { revision } = this.#context.mirror;
    const changed = this.#retention.review(rendered.map(({ resource }) => resource.dest));
    for (const target of this.#targetsAt(changed))
      this.#targets.settle(target, { from: revision, to: revision });
  }

  /**
   * Brings the templates and items of a group's due files up to date, so that no file is rendered from an old template,
   * or for an item that is gone. Must be called without the group's lock, which both updates need.
   */
  async #updateInputs(group: ReloadGroup): Promise<void> {
    const { mirror } = this.#context;
    // File system events miss some changes, such as a link on the way to a template that is switched.
    const paths = new Set(group.due.map(({ resource }) => resource.srcPath));
    if (this.#watchFiles && (await this.#templates.changedFiles(paths)).size > 0)
      await this.#loadChangedTemplates();
    const hasLostItem = ({ resource: { absent, prefix, item } }: Target): boolean =>
      !absent && item !== undefined && !mirror.hasSubtree(prefix + item.key);
    while (this.#adoption.unsettledFrom !== undefined && group.due.some(hasLostItem)) await this.#adopting;
  }

  /** Like the watcher, loads all changed templates together, and only after a quiet period. Never rejects. */
  #loadChangedTemplates(): Promise<void> {
    const { clock, log } = this.#context.deps;
    return this.#adopt(async () => {
      const files = await this.#templates.changedFiles();
      // The watcher or another group may have noticed the same change.
      if (files.size === 0 || this.#generation === undefined) return;
      if (await this.#templates.areBeingWritten(files, clock))
        this.#agenda.after(this.#templates, QUIET_PERIOD_MS, { type: 'templates' });
      else await this.#load(this.#generation);
    }).catch((error: unknown) => {
      log.error({ error: messageOf(error) }, 'a changed template could not be loaded');
    });
  }

  #awaitReconcile(): void {
    if (this.#intervalMs > 0) this.#agenda.afterInterval(this, this.#intervalMs, { type: 'reconcile' });
  }

  #awaitEdits(): void {
    const targets = this.#targets.reportingDrift;
    if (targets.size > 0) this.#agenda.after(this.#targets, EDITS_MS, { type: 'edits', targets });
  }

  #awaitEndOfPause(): void {
    const { pauses } = this.#context;
    if (pauses.nextLookMs === undefined) this.#agenda.cancel(pauses);
    else this.#agenda.after(pauses, pauses.nextLookMs, { type: 'end of pause' });
  }

  /** Checks every destination now. Resolves once all passes have ended. */
  async reconcileNow(): Promise<void> {
    this.#enqueue(this.#targets, 'reconcile');
    await this.idle();
  }

  /** Resolves once no pass is running. */
  async idle(): Promise<void> {
    for (let last: Promise<void> | undefined; last !== this.#adopting; ) {
      last = this.#adopting;
      await last;
      await Promise.all(this.#targets.groups.flatMap(({ running }) => running ?? []));
    }
  }

  /**
   * Starts passes for files that were edited or removed since they were last in sync, so that later responses take
   * them into account. Otherwise the next reconcile finds them.
   */
  async lookForEdits(targets: Iterable<Target> = this.#targets): Promise<void> {
    const edited = await editedTargets(targets, this.#context.deps);
    const { revision } = this.#context.mirror;
    for (const target of edited) this.#targets.settle(target, { from: revision, to: revision });
    this.#enqueue(edited, 'reconcile');
  }

  status(): RenderStatusResponse {
    return {
      ...this.#report.status(),
      sensitiveSubtrees: this.#context.sensitivity.subtrees(this.#generation ?? NO_DEFINITIONS),
    };
  }

  /**
   * Explains what a destination, or the only file of a resource, is made from; with `reveal`, including all that is
   * sensitive. Fails like {@link Targets.find}.
   */
  async why(dest: string, resource: string, limit: number, reveal = false): Promise<RenderWhyResponse> {
    const explained = await this.#report.why(dest, resource, limit, reveal);
    return reveal ? this.#redactions.reveal(explained) : explained;
  }

  /**
   * Resolves when everything affected by changes up to `revision` has been applied or has failed, or after
   * `timeoutMs`. Configuration errors count as failures if the affected files may read `key`; '' stands for any key.
   * With `reveal`, the problems aren't redacted. The notices may concern other changes, and always are.
   */
  async wait(revision: number, timeoutMs: number, key = '', reveal = false): Promise<RenderWaitResponse> {
    const done = new AbortController();
    void this.#keys.catchUp(revision, done.signal);
    const waited = await this.#report.wait(revision, timeoutMs, key).finally(() => done.abort());
    return reveal ? { ...waited, problems: this.#redactions.reveal(waited.problems) } : waited;
  }

  /**
   * Pauses a destination, or all if `dest` is '', for `forMs` milliseconds; 0 means until it is resumed. Survives
   * restarts. Fails with `not_found`.
   */
  async pause(dest: string, forMs: number): Promise<void> {
    const targets = this.#named(dest);
    await this.#context.pauses.pause(dest, forMs);
    this.#awaitEndOfPause();
    this.#enqueue(targets, 'pause');
  }

  /** Resumes a destination, or all if `dest` is '', and catches up. Fails with `not_found` if it isn't paused. */
  async resume(dest: string): Promise<void> {
    this.#named(dest);
    if (!(await this.#context.pauses.resume(dest))) {
      const what = dest === '' ? 'nothing is' : `${dest} is not`;
      throw new ConfetdError('not_found', `${what} paused`);
    }
    this.#awaitEndOfPause();
    this.#resumed();
  }

  #resumed(): void {
    // A service may have refused files because of a paused one.
    for (const target of this.#targets) if (target.triesRefused === 'no') target.triesRefused = 'after rest';
    this.#enqueue(this.#targets, 'resume');
  }

  /**
   * Accepts the source for a destination, or for all if `dest` is '', even if it is behind the revision that the file
   * was made from, has none of its keys, or has lost all of its leased ones. Returns the destinations that a guard had
   * protected from that. Fails with `not_found`.
   */
  async accept(dest: string): Promise<readonly string[]> {
    const retaining = this.#retention.dests;
    const isHeld = ({ heldByKeys, resource }: Target): boolean =>
      heldByKeys === 'behind' || heldByKeys === 'none' || retaining.has(resource.dest);
    const targets = this.#named(dest).filter((target) => dest !== '' || isHeld(target));
    const held = targets.filter(isHeld).map(({ resource }) => resource.dest);
    await mapConcurrently(targets, AT_ONCE, (target) => this.#acceptSource(target));
    this.#retention.accept(dest === '' ? retaining : new Set(held));
    this.#tryAgain(targets, 'accept');
    await this.#retention.idle();
    return held;
  }

  /** Until their next pass has ended, the files are pending, also for callers that wait for renders. */
  #tryAgain(targets: readonly Target[], trigger: Trigger): void {
    const { revision } = this.#context.mirror;
    for (const target of targets) {
      target.reason = undefined;
      target.waitsFor = { code: 'Applying' };
      this.#targets.settle(target, { from: revision, to: revision });
    }
    this.#enqueue(targets, trigger);
  }

  async #acceptSource(target: Target): Promise<void> {
    // Saving would overwrite the state recorded by a newer version of confetd.
    if (target.stateError !== undefined) throw new ConfetdError('failed_precondition', target.stateError);
    const release = await target.acquire();
    try {
      target.acceptSource();
      await this.#context.states.save(target.state);
    } finally {
      release();
    }
  }

  /**
   * Tries a destination again now, or all that have failed if `dest` is '', with contents that a service has refused as
   * well. Returns the destinations that are tried. Fails with `not_found`.
   */
  retry(dest: string): readonly string[] {
    const targets = this.#named(dest).filter(
      ({ phase, state }) => dest !== '' || phase === 'Failed' || state.reload === 'pending',
    );
    for (const target of targets) {
      target.triesRefused = 'now';
      this.#targets.groupOf(target).pacing.endRest();
    }
    this.#tryAgain(targets, 'retry');
    return targets.map(({ resource }) => resource.dest);
  }

  #targetsAt(dests: Iterable<string>): readonly Target[] {
    return [...dests].flatMap((dest) => this.#targets.at(dest) ?? []);
  }

  /** '' stands for all destinations. Fails with `not_found`. */
  #named(dest: string): readonly Target[] {
    return dest === '' ? [...this.#targets] : [this.#targets.find(dest)];
  }

  /**
   * Starts no more renders, completes swaps that have begun, and ends checks. Reloads that are running, due after a
   * swap or postponed for a moment get `reloadTimeoutMs` to end. Those that are cut off stay pending for the next
   * start.
   */
  async shutdown(reloadTimeoutMs = 10_000): Promise<void> {
    this.#stopping.abort();
    for (const group of this.#targets.groups)
      if (group.failures === 0 && this.#agenda.inMs(group) !== undefined) this.#reload(group);
    this.#agenda.close();
    const timer = this.#context.deps.clock.schedule(reloadTimeoutMs, () => this.#ended.abort());
    await this.#keys.close();
    await this.idle();
    await this.#retention.idle();
    timer.cancel();
    this.#report.close();
  }
}
