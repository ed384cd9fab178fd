import { dirname } from 'node:path';
import type { Timer } from '../../../../src/lib/io/clock.js';
import type {
  RenderStatusResponse,
  RenderWaitResponse,
  ResourceStatus,
} from '../../../../src/proto/generated/render.js';
import { stateName } from '../../../../src/proto/render-status.js';
import type { OnceResult, RenderEvent } from '../../../../src/render/index.js';
import { HOOK_GRACE_MS } from '../../../../src/render/session.js';
import { isFailure, verdictOf } from '../../../../src/success/index.js';
import { SHARED_KEY } from '../content.js';
import { HANG_TIMEOUT_MS } from '../files.js';
import type { Daemon } from '../host.js';
import type { ManagedFile, Text } from '../managed-file.js';
import type { World } from '../world.js';

const WAIT_MS = 120_000;
/** When a wait that is still open is compared with the status. */
const OVERDUE_MS = [1_000, 10_000, 100_000];
/** See "Mounts that hang" in life-of-a-file.md: how long a wait gives one of its own files to respond. */
const MOUNT_TIMEOUT_MS = 1_000;
/** The warnings that say that a service may not have the file. */
const NOT_LOADED: readonly string[] = ['Unverified', 'NotRunning'];

export const codeOf = ({ status }: ResourceStatus): string => status?.reason?.code ?? '';

export function describeStatus(file: ResourceStatus): string {
  const { reason, warnings = [], retryAt } = file.status ?? {};
  return [
    `${file.dest} is ${stateName(file.status)}`,
    ...(reason === undefined ? [] : [`${codeOf(file)}: ${reason.message}`]),
    ...warnings.map(({ code }) => code),
    ...(retryAt ? ['with a retry'] : []),
  ].join(', ');
}

/** A due reload that waits for nothing has begun, although confetd saves a record before it runs anything. */
function isReloading(file: ResourceStatus): boolean {
  const isWaiting = Boolean(file.status?.retryAt) || ['Paused', 'ReloadInterrupted'].includes(codeOf(file));
  return file.reloadDue && (file.running !== undefined || !isWaiting);
}

/** Compares what the renderer says with what is the case. */
export class AnswerCheck {
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Asks for the status, and checks each file that is up to date. */
  async status({ process, session }: Daemon): Promise<readonly ResourceStatus[]> {
    const askedAtMs = this.#world.clock.monotonicMs();
    const response = await process.request('status', async () => {
      this.#checkUnready(session);
      const status = await session.status();
      this.#checkUnready(session);
      return status;
    });
    const { resources, sourceRevision } = response;
    this.#world.count('statuses');
    for (const status of resources) {
      const file = this.#world.file(status.dest);
      // The answer may be that of any moment since the question.
      if (stateName(status.status) !== 'up_to_date' || file.editedAtMs >= askedAtMs) continue;
      // The file of a deleted item stays if it isn't confetd's own.
      if (file.isForeign && file.revisionsOf(undefined).includes(sourceRevision)) continue;
      // A removed file may have got its item back, and the answer says that it doesn't know all items yet.
      if (file.isItem && file.text === undefined && !response.filesKnown) continue;
      if (!file.isMoving && file.movedAtMs < askedAtMs)
        this.#checkUpToDate(file, status, response, askedAtMs);
    }
    return resources;
  }

  #checkUnready({ renderer }: Daemon['session']): void {
    const { notableFiles, unlistedPending = 0 } = renderer.briefStatus('unready');
    const listed = new Set(notableFiles.map(({ dest }) => dest));
    let counted = 0;
    for (const { dest, status } of renderer.status().resources)
      this.#world.check(
        'a health check lists or counts each file that is not up to date',
        stateName(status) === 'up_to_date' ||
          listed.has(dest) ||
          (stateName(status) === 'pending' && ++counted <= unlistedPending),
        `${dest} is missing`,
      );
  }

  #checkUpToDate(
    file: ManagedFile,
    status: ResourceStatus,
    all: RenderStatusResponse,
    askedAtMs: number,
  ): void {
    const revision = all.sourceRevision;
    const isChanging = (program: string): boolean =>
      all.resources.some(
        (other) =>
          (codeOf(other) === 'Applying' || isReloading(other)) &&
          this.#world.file(other.dest).treatment?.program.name === program,
      );
    const { dest, text, loaded, program } = file;
    const appliedRevision = status.status?.appliedRevision ?? 0;
    // Until the keys have been loaded, the source has no revision.
    const revisions = file.revisionsOf(text);
    this.#world.check(
      'an up-to-date file matches the keys',
      revisions.includes(appliedRevision) &&
        revisions.includes(revision || appliedRevision) &&
        !this.#world.checks.files.isBroken(file),
      `${dest} is ${text} at revision ${revision}`,
    );
    const hasWarning = status.status?.warnings.some(({ code }) => NOT_LOADED.includes(code));
    if (program === undefined || hasWarning === true) return;
    const { name, state, stateSinceMs, loadedByHandAtMs } = program;
    if (Math.max(stateSinceMs, loadedByHandAtMs) >= askedAtMs) return;
    // During a reload, a service that is down may just be restarting.
    if (state !== 'running' && this.#world.checks.reloads.hasReloadedSince(program, askedAtMs)) return;
    // Between a reload that has failed and that of the rollback, the file that is rolled back is pending.
    // The check before a due reload counts as part of that reload.
    if (state !== 'running' && isChanging(name)) return;
    const isStale = program.kind === 'service' && this.#world.service(name).hasStaleInstance(file);
    this.#world.check('no second instance is overlooked', !isStale, `${dest} is up to date`);
    this.#world.check(
      'an up-to-date file is loaded',
      state === 'running' && file.seemsLoaded,
      `${dest} is ${text}, but ${name} is ${state} with ${loaded}`,
    );
  }

  /** Once confetd has reported an edit, it must not rely on what was loaded before it. */
  onEvent(event: RenderEvent): void {
    const isRepaired = event.type === 'written' && event.drift;
    if (isRepaired) this.#world.file(event.dest).believed.clear();
  }

  /** Whether confetctl would exit with 0. It goes by the verdict alone, so the messages have to agree with that. */
  isSuccess(response: RenderWaitResponse): boolean {
    const { state, findings } = verdictOf(response);
    const isSuccess = state === 'up_to_date' && !findings.some((finding) => isFailure(finding, {}));
    this.#world.check(
      'a verdict agrees with its problems',
      isSuccess === (!response.timedOut && response.problems.length === 0),
      `${state}, ${findings.join(' ')}: ${response.problems.map(({ dest }) => dest).join(' ')}`,
    );
    return isSuccess;
  }

  /** Waits for a revision as `put --wait` does, and checks each file that the revision changes. */
  async wait(daemon: Daemon, revision: number): Promise<RenderWaitResponse> {
    const { process, session } = daemon;
    const world = this.#world;
    const { clock, keys, destinations, trace } = world;
    const askedAtMs = clock.monotonicMs();
    // Hooks get a wait of their own, so that one that is stuck doesn't keep the files from being checked.
    const skipsHooks = world.hooks !== undefined;
    world.hooks?.wait(revision).catch(world.onError);
    const hadSettled = session.renderer
      .status()
      .resources.filter(({ status }) => (status?.appliedRevision ?? 0) > 0);
    const isChanged = (key: string) => keys.value(key, revision) !== keys.value(key, revision - 1);
    const isStable = (file: ManagedFile) => !file.isMoving && file.movedAtMs < askedAtMs;
    const isUnrelated = (file: ManagedFile): boolean =>
      !keys.isPut(file.key, revision) && !keys.isPut(SHARED_KEY, revision);
    const isComparable = (): boolean => keys.snapshotRevision < revision && destinations.every(isStable);
    const timers: Timer[] = OVERDUE_MS.map((delayMs) =>
      process.clock.schedule(delayMs, () => {
        const { resources, sourceRevision, sourceState, filesKnown } = session.renderer.status();
        if (!isComparable() || !filesKnown || sourceRevision < revision) return;
        // The items of a `for_each` share their keys.
        const related = resources.filter(
          ({ dest }) => !isUnrelated(world.file(dest)) || world.file(dest).isItem,
        );
        const isOpen = related.some(({ status }) => stateName(status) !== 'up_to_date');
        const sinceMs = askedAtMs + (delayMs - MOUNT_TIMEOUT_MS);
        const isDelayedByLoad =
          (daemon.loadEndedAtMs ?? 0) > askedAtMs &&
          (sourceState === 'lost' ||
            destinations.some(({ hungAtMs }) => hungAtMs + HANG_TIMEOUT_MS >= sinceMs));
        const check = () =>
          world.check('an unrelated file delays no wait', isOpen, `revision ${revision} is still waited for`);
        if (!isOpen && related.some(({ dest }) => world.file(dest).hungAtMs >= sinceMs))
          world.countLimit('a wait gives a mount one second');
        else if (!isOpen && isDelayedByLoad) world.countLimit('a wait first loads an edit of conf.d');
        else if (skipsHooks) timers.push(process.clock.schedule(HOOK_GRACE_MS + 1, check));
        else check();
      }),
    );
    const response = await process.call('wait', () => session.wait(revision, WAIT_MS, { skipsHooks }));
    for (const timer of timers) timer.cancel();
    const { timedOut, problems, notices } = response;
    const warnings = notices.filter(({ reason }) => NOT_LOADED.includes(reason?.code ?? ''));
    const named = [...problems, ...warnings].map(({ dest }) => dest);
    trace.add('wait', `revision ${revision}: ${timedOut ? 'timed out' : named.join(' ') || 'success'}`);
    if (isComparable()) {
      const failsForOwnItem = problems.some(
        ({ dest }) => dest !== '' && world.file(dest).isItem && !isUnrelated(world.file(dest)),
      );
      const unrelated = problems.filter(({ dest }) => {
        const file = hadSettled.find((one) => one.dest === dest) && world.file(dest);
        if (file === undefined || !isUnrelated(file)) return false;
        if (!file.isItem) return true;
        // An edited template is run only once the file's reload group is idle.
        const hasNewTemplate =
          file.text !== undefined &&
          (world.templates.get(file.name) ?? 0) > (file.lastRender?.version ?? Number.POSITIVE_INFINITY);
        // An item that is deleted and put again counts as redefined until its reload group is idle.
        const isDeletedLater = timedOut && file.revisionsOf(undefined, revision).length > 0;
        // A wait that has timed out also names an item with a broken template that this process has yet to render.
        const isBroken = world.templates.get(file.name) === undefined;
        const isUnrendered = timedOut && isBroken && file.lastRender?.process !== process;
        if (hasNewTemplate || isUnrendered || world.diskFaults.mayStall(askedAtMs))
          world.countLimit('an item that awaits its render may read any key');
        else if (isDeletedLater || (failsForOwnItem && keys.value(file.key, revision) === undefined))
          world.countLimit('a failed wait also names a deleted item');
        else return true;
        return false;
      });
      const detail = `revision ${revision}: ${unrelated.map(({ dest, reason }) => `${dest}: ${reason?.message}`).join(' ')}`;
      world.check('an unrelated file fails no wait', unrelated.length === 0, detail);
    }
    if (!this.isSuccess(response)) return response;
    world.count('successful waits');
    for (const file of destinations) {
      const { dest, key, text, loaded, program } = file;
      if (program === undefined || !isStable(file)) continue;
      if (!isChanged(key) && !(isChanged(SHARED_KEY) && keys.value(key, revision) !== undefined)) continue;
      if (file.isForeign && keys.value(key, revision) === undefined) continue;
      // See exit-codes.md: a render reads only the keys up to its error.
      const stopsAtOwnKey = text === undefined && !file.isItem && keys.value(key) === undefined;
      if (stopsAtOwnKey && !isChanged(key)) continue;
      // See docs/known-limits.md: the wait doesn't cover a later removal, which a stopped service can't load.
      if (
        text === undefined &&
        keys.value(key, revision) !== undefined &&
        program.state !== 'running' &&
        file.revisionsOf(undefined, revision).length > 0
      )
        continue;
      const isNew = (content: Text): boolean => file.revisionsOf(content, revision).length > 0;
      const isDisturbed = file.editedAtMs >= askedAtMs;
      // A `reload_cmd` that exits with 0 is a success, whatever has become of the file.
      if (isDisturbed && program.kind !== 'service') continue;
      const isLoaded = isDisturbed ? [...file.everLoaded].some(isNew) : isNew(loaded);
      const isTrue =
        (isDisturbed || isNew(text)) && (named.includes(dest) || isLoaded || [...file.believed].some(isNew));
      world.check(
        'a successful wait is true',
        isTrue,
        `revision ${revision}: ${dest} is ${text}, ${loaded} is loaded`,
      );
    }
    return response;
  }

  /** A one-shot begins. The returned function checks its result if it exits with 0. */
  beginOneShot(): (result: OnceResult) => void {
    const world = this.#world;
    const { clock, destinations, host, keys } = world;
    const beganAtMs = clock.monotonicMs();
    // See docs/guarantees.md: without a state directory, nothing is known about earlier reloads.
    if (!host.hasState) for (const file of destinations) file.believed.add(file.text);
    return ({ revision }) => {
      for (const file of destinations) {
        const { dest, key, text, loaded, program } = file;
        if (program === undefined || file.isMoving || file.editedAtMs >= beganAtMs) continue;
        // confetd removes only the files that it knows as its own.
        if (keys.value(key, revision) === undefined && (file.isForeign || file.mayBeLeft)) continue;
        // The exit code says nothing about a service that is down or gives no proof: a warning does.
        const isLoaded = file.isUnproven || program.state !== 'running' || file.seemsLoaded;
        world.check(
          'a successful one-shot is true',
          file.revisionsOf(text).includes(revision) && isLoaded && !world.checks.files.isBroken(file),
          `revision ${revision}: ${dest} is ${text}, ${loaded} is loaded`,
        );
      }
    };
  }

  /** Checks that a renderer has left nothing behind. */
  onShutdown({ process }: Daemon): void {
    const { destinations, disk } = this.#world;
    const dests = destinations.map(({ dest }) => dest);
    const directories = dests.map((dest) => dirname(dest));
    const staged = [...process.created].filter(
      (path) =>
        directories.includes(dirname(path)) && !dests.includes(path) && disk.inode(path) !== undefined,
    );
    const left = [
      // A query that hangs can't be cancelled.
      ...[...process.calls].flatMap(({ name }) =>
        /^(stat|resolve|read) /.test(name) ? [] : `the call ${name}`,
      ),
      ...[...process.timers.values()].map((delayMs) => `a timer of ${Math.round(delayMs)} ms`),
      ...staged,
    ];
    this.#world.check('a shutdown leaves nothing', left.length === 0, left.join(', '));
  }
}
