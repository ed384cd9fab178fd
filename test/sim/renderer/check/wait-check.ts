import { fails, isWarning, verdictOf } from '../../../../src/grading/index.ts';
import type { Timer } from '../../../../src/lib/io/clock.ts';
import type { RenderWaitResponse } from '../../../../src/proto/generated/render.ts';
import { stateName } from '../../../../src/proto/render-status.ts';
import { HOOK_GRACE_MS, type SessionWaitOptions } from '../../../../src/render/session.ts';
import { SHARED_KEY } from '../content.ts';
import type { Dice } from '../dice.ts';
import { HANG_TIMEOUT_MS } from '../files.ts';
import type { Daemon } from '../host.ts';
import type { ManagedFile, Text } from '../managed-file.ts';
import type { World } from '../world.ts';
import type { Exemptions } from './exemptions.ts';
import { type CheckedQuestion, NOT_LOADED } from './problem-check.ts';

const WAIT_MS = 120_000;
/** When a wait that is still open is compared with the status. */
const OVERDUE_MS = [1_000, 10_000, 100_000];
/** See "Mounts that hang" in life-of-a-file.md: how long a wait gives one of its own files to respond. */
const MOUNT_TIMEOUT_MS = 1_000;
/** The time that a wait needs once its files are done: to look at their services again, and for the hooks. */
const ANSWER_MS = 800 + HOOK_GRACE_MS;

/**
 * - `revision`: for whatever the revision has changed.
 * - `keys`: the same, but it names the keys, as `put --wait` does.
 * - `repeated change`: for the same keys, as a second `put --wait` does that finds them stored.
 * - `all files`: as `confetctl wait`.
 */
const WAIT_KINDS = ['revision', 'keys', 'repeated change', 'all files'] as const;
export type WaitKind = (typeof WAIT_KINDS)[number];

interface Wait {
  readonly daemon: Daemon;
  readonly kind: WaitKind;
  readonly strict: boolean;
  /** The revision that has made the change. */
  readonly changedAt: number;
  /** The revision that is waited for. A repeated change has the newest one. */
  readonly revision: number;
  readonly question: CheckedQuestion;
  /** Whether the daemon was connected to its source when the wait began. */
  readonly hadSource: boolean;
}

/** Waits for files, and compares the answers with what is the case. */
export class WaitCheck {
  readonly #world: World;
  #dice: Dice | undefined;

  constructor(world: World) {
    this.#world = world;
  }

  /** Whether confetctl would exit with 0. It goes by the verdict alone, so the messages have to agree with that. */
  isSuccess(response: RenderWaitResponse, strict = false): boolean {
    const { timedOut, problems, notices } = response;
    const { state, findings } = verdictOf(response);
    const isSuccess =
      state === 'up_to_date' && !findings.some((finding) => fails(finding, 'change', { strict }));
    const warnings = strict ? notices.filter(isWarning).map(({ reason }) => reason?.code ?? '') : [];
    const hasProblem = timedOut || problems.length > 0;
    this.#world.check(
      'a verdict agrees with its problems',
      isSuccess
        ? !hasProblem && !warnings.some((code) => NOT_LOADED.includes(code))
        : hasProblem || warnings.length > 0,
      `${state}, ${findings.join(' ')}: ${[...problems.map(({ subject }) => subject), ...warnings].join(' ')}`,
    );
    return isSuccess;
  }

  /** Waits for the change of a revision, with or without `--strict`, and checks the answer. */
  async wait(
    daemon: Daemon,
    changedAt: number,
    kinds: readonly WaitKind[] = WAIT_KINDS,
  ): Promise<RenderWaitResponse> {
    const { process, session } = daemon;
    const world = this.#world;
    const { keys, checks, trace } = world;
    this.#dice ??= world.fork();
    const [kind, strict] = [this.#dice.pick(kinds), this.#dice.chance(0.5)];
    const revision = kind === 'repeated change' ? keys.revision : changedAt;
    const { resources, sourceState } = session.renderer.status();
    const hadSource = sourceState !== 'lost';
    const wait = { daemon, kind, strict, changedAt, revision, hadSource, question: checks.problems.ask() };
    const name = `the ${strict ? 'strict ' : ''}wait (${kind}) for revision ${changedAt}`;
    trace.add('wait', `${name} begins`);
    world.hooks?.wait(changedAt).catch(world.onError);
    const applied = resources.flatMap(({ dest, status }) => ((status?.appliedRevision ?? 0) > 0 ? dest : []));
    const timers = kind === 'all files' ? [] : this.#watchForDelay(wait);
    const response = await process.call('wait', () => session.wait(revision, WAIT_MS, this.#optionsOf(wait)));
    for (const timer of timers) timer.cancel();

    const { timedOut, problems, notices } = response;
    const named = [...problems, ...notices];
    const summary = named.map(({ subject, reason }) => `${subject} ${reason?.code}`).join(', ');
    trace.add('wait', `${name}: ${timedOut ? 'timed out' : `${problems.length} problems`} ${summary}`);
    if (kind !== 'all files') this.#checkUnrelated(wait, response, applied);
    const isSuccess = this.isSuccess(response, strict);
    if (isSuccess) world.count(`successful ${strict ? 'strict ' : ''}waits (${kind})`);
    // A shutdown ends a wait with what is known by then.
    const isFresh = !timedOut && world.host.daemon === daemon;
    const question = { ...wait.question, isFresh, hasTimedOut: timedOut };
    for (const file of world.destinations) {
      const codes = named.flatMap(({ subject, reason }) =>
        subject === file.dest ? (reason?.code ?? '') : [],
      );
      checks.problems.checkTrue(file, codes, question, name);
      if (file.program === undefined || !this.#isJudged(file, wait)) continue;
      const exemptions = this.#exemptionsOf(file, wait);
      // The file of an item that is gone is forgotten.
      const isListed = codes.length > 0 || file.text !== undefined;
      if (!timedOut && isListed) checks.problems.checkNamed(file, codes, question, name, exemptions);
      if (isSuccess) this.#checkApplied(file, wait, codes, exemptions);
    }
    return response;
  }

  #optionsOf({ kind, strict, changedAt, revision }: Wait): SessionWaitOptions {
    const { keys, hooks } = this.#world;
    const changed = keys.changes(changedAt, changedAt).map(({ key }) => key);
    return {
      // Hooks get a wait of their own, so that one that is stuck doesn't keep the files from being checked.
      skipsHooks: hooks !== undefined,
      ...(strict && { serversTimeoutMs: WAIT_MS }),
      ...(kind === 'keys' && { keys: changed }),
      ...(kind === 'repeated change' && { keys: changed, since: revision + 1 }),
      ...(kind === 'all files' && { includesEarlier: true }),
    };
  }

  /** Whether the wait has to answer for the file. */
  #isJudged({ key }: ManagedFile, { kind, changedAt, revision }: Wait): boolean {
    const { keys } = this.#world;
    const isChanged = (one: string) => keys.value(one, changedAt) !== keys.value(one, changedAt - 1);
    const exists = keys.value(key, revision) !== undefined;
    return kind === 'all files' || isChanged(key) || (isChanged(SHARED_KEY) && exists);
  }

  #isUnrelated({ key }: ManagedFile, { changedAt, kind }: Wait): boolean {
    const { keys } = this.#world;
    // Without keys, a repeated change has nothing by which to select files.
    if (kind === 'repeated change' && keys.changes(changedAt, changedAt).length === 0) return false;
    return !keys.isPut(key, changedAt) && !keys.isPut(SHARED_KEY, changedAt);
  }

  #exemptionsOf(file: ManagedFile, { kind, changedAt, revision, question }: Wait): Exemptions {
    const { keys } = this.#world;
    const { key, text, isItem } = file;
    const isDeleted = keys.value(key, revision) === undefined;
    const isOwnKeyChanged = keys.value(key, changedAt) !== keys.value(key, changedAt - 1);
    return {
      'an edit of conf.d is taking effect': file.hasMovedSince(question.askedAtMs),
      'the file of a deleted item may stay': isItem && isDeleted && (file.isForeign || file.mayBeLeft),
      'a render reads only the keys up to its error':
        kind !== 'all files' && !isOwnKeyChanged && !isItem && keys.value(key) === undefined,
      "a wait doesn't cover a later removal":
        text === undefined &&
        !isDeleted &&
        file.program?.state !== 'running' &&
        file.revisionsOf(undefined, revision).length > 0,
    };
  }

  #checkApplied(file: ManagedFile, wait: Wait, codes: readonly string[], exemptions: Exemptions): void {
    const { kind, revision, question } = wait;
    const { dest, text, loaded, service } = file;
    const isNew = (content: Text): boolean => file.revisionsOf(content, revision).length > 0;
    const isEdited = file.editedAtMs >= question.askedAtMs;
    const hasWarning = codes.some((code) => NOT_LOADED.includes(code));
    const isOwnChange = kind === 'revision' || kind === 'keys';
    const mayBeInPlace = isEdited || isNew(text);
    this.#world.check(
      kind === 'all files' ? 'a successful wait for all files is true' : 'a successful wait is true',
      isNew(text) && isNew(loaded),
      `revision ${revision}: ${dest} is ${text}, ${loaded} is loaded`,
      {
        ...exemptions,
        'a reload_cmd succeeds whatever becomes of the file':
          service === undefined &&
          (isEdited || (file.isForeign && isOwnChange && revision < this.#world.keys.revision)),
        'the file was edited meanwhile': isEdited && [...file.everLoaded].some(isNew),
        'a service that is down has no removed file':
          text === undefined && isNew(text) && service !== undefined && service.state !== 'running',
        'a true warning says that the file may not be loaded': mayBeInPlace && hasWarning,
        "confetd can't see what is loaded": mayBeInPlace && [...file.believed].some(isNew),
      },
    );
  }

  /** The cases in which the model can't tell which files a change concerns. */
  #unknownConcern({ changedAt, question }: Wait): Exemptions {
    const { keys, destinations } = this.#world;
    return {
      'a snapshot has merged the revision with others': keys.snapshotRevision >= changedAt,
      'an edit of conf.d is taking effect': destinations.some((file) =>
        file.hasMovedSince(question.askedAtMs),
      ),
    };
  }

  /** Checks from time to time that a wait which is still open has a file to wait for. */
  #watchForDelay(wait: Wait): readonly Timer[] {
    const world = this.#world;
    const { daemon, revision, question } = wait;
    const { process, session } = daemon;
    const timers: Timer[] = OVERDUE_MS.map((delayMs) =>
      process.clock.schedule(delayMs, () => {
        const { resources, sourceRevision, sourceState, filesKnown } = session.renderer.status();
        // The items of a `for_each` share their keys.
        const related = resources.filter(
          ({ dest }) => !this.#isUnrelated(world.file(dest), wait) || world.file(dest).isItem,
        );
        const isOpen =
          sourceRevision < revision || related.some(({ status }) => stateName(status) !== 'up_to_date');
        const sinceMs = question.askedAtMs + (delayMs - MOUNT_TIMEOUT_MS);
        const exemptions: Exemptions = {
          ...this.#unknownConcern(wait),
          'not all items are known yet': !filesKnown,
          'a wait needs the source of the keys':
            sourceState === 'lost' && (!wait.hadSource || (daemon.loadEndedAtMs ?? 0) > question.askedAtMs),
          'a wait gives a mount one second': related.some(({ dest }) => world.file(dest).hungAtMs >= sinceMs),
          'a wait first loads an edit of conf.d':
            (daemon.loadEndedAtMs ?? 0) > question.askedAtMs &&
            world.destinations.some(({ hungAtMs }) => hungAtMs + HANG_TIMEOUT_MS >= sinceMs),
        };
        const detail = `revision ${revision} is still waited for`;
        const check = () => world.check('an unrelated file delays no wait', isOpen, detail, exemptions);
        timers.push(process.clock.schedule(ANSWER_MS, check));
      }),
    );
    return timers;
  }

  /** `applied` are the destinations that had been applied before the wait. */
  #checkUnrelated(wait: Wait, { problems, timedOut }: RenderWaitResponse, applied: readonly string[]): void {
    const world = this.#world;
    const { keys, templates, diskFaults } = world;
    const { daemon, revision, question } = wait;
    const failed = problems.flatMap(({ subject: dest }) => (dest === '' ? [] : world.file(dest)));
    const failsForOwnItem = failed.some((file) => file.isItem && !this.#isUnrelated(file, wait));
    for (const file of failed) {
      const { dest, key, name, text, isItem, lastRender } = file;
      // An edited template is run only once the file's reload group is idle.
      const hasNewTemplate =
        text !== undefined && (templates.get(name) ?? 0) > (lastRender?.version ?? Number.POSITIVE_INFINITY);
      // A wait that has timed out also names an item with a broken template that this process has yet to render.
      const isUnrendered =
        timedOut && templates.get(name) === undefined && lastRender?.process !== daemon.process;
      // An item that is deleted and put again counts as redefined until its reload group is idle.
      const isDeletedLater = timedOut && file.revisionsOf(undefined, revision).length > 0;
      world.check(
        'an unrelated file fails no wait',
        !this.#isUnrelated(file, wait),
        `revision ${revision}: ${dest}: ${problems.find((one) => one.subject === dest)?.reason?.message}`,
        {
          ...this.#unknownConcern(wait),
          "the file hadn't been applied before the wait": !applied.includes(dest),
          'an item that awaits its render may read any key':
            isItem && (hasNewTemplate || isUnrendered || diskFaults.mayStall(question.askedAtMs)),
          'a failed wait also names a deleted item':
            isItem && (isDeletedLater || (failsForOwnItem && keys.value(key, revision) === undefined)),
        },
      );
    }
  }
}
