import { REASONS, type ReasonCode } from '../../../../src/render/model/reasons/table.ts';
import { hasDefect } from '../content.ts';
import { HANG_TIMEOUT_MS } from '../files.ts';
import type { ManagedFile } from '../managed-file.ts';
import type { World } from '../world.ts';
import type { Cause } from './causes.ts';
import type { Exemptions } from './exemptions.ts';

/** A check that fails with the files in place is repeated once a minute, and takes some time itself. */
const RECHECK_MS = 65_000;

/** The warnings that say that a service may not have the file. */
export const NOT_LOADED: readonly string[] = ['Unverified', 'NotRunning'];
const OF_SERVICE: readonly string[] = [...NOT_LOADED, 'ServiceCrashed', 'StartWouldFail'];
const OF_GROUP: readonly string[] = ['GroupBlocked', 'GroupRolledBack'];

/** A request for the status, a wait or a one-shot. Its answer may describe any moment since it was asked. */
export interface CheckedQuestion {
  readonly askedAtMs: number;
  /** When each file was last known to be up to date. No earlier failure may be reported. */
  readonly fineAtMs: ReadonlyMap<ManagedFile, number>;
  /** Whether confetd has to repeat a failed check for the answer, and to outlast a restart that it is making itself. */
  readonly isFresh?: boolean;
  readonly hasTimedOut?: boolean;
}

/** What the truth about one file is, as far as one question is concerned. */
interface Evidence {
  readonly world: World;
  readonly file: ManagedFile;
  readonly question: CheckedQuestion;
  /** Whether a cause has applied since the question was asked. */
  readonly is: (cause: Cause) => boolean;
  /** Whether a cause has applied since the file was last up to date. */
  readonly was: (cause: Cause) => boolean;
  readonly hasDiskFailed: boolean;
  readonly fineAtMs: number;
}

type Truth = (evidence: Evidence) => boolean;

/** A check also fails if it can't be started. */
const isCheckFailed: Truth = ({ was }) => was('failed check') || was('shortage');
const isRejected: Truth = ({ was }) => was('rejection');
const hasEverBeenEdited: Truth = ({ file }) => file.editedAtMs >= 0;

/** What has to be so for a reason to be true. A code that is missing has no cause in the simulator, so it is always false. */
const PROBLEMS: Partial<Record<ReasonCode, Truth>> = {
  Paused: ({ was }) => was('pause'),
  RolloutPaused: ({ was }) => was('paused rollout'),
  KeysMissing: ({ was, world, file }) => was('missing key') || world.listsOfTemplates.has(file.name),
  Modified: ({ file, fineAtMs }) => file.isForeign || file.editedAtMs >= fineAtMs,
  NotPruned: ({ was, file }) => (file.isItem && was('missing key')) || file.mayHaveSuccessor,
  SourceChanged: ({ was }) => was('restore'),
  ConfigInvalid: ({ world, file }) =>
    !world.host.hasState && file.treatment?.file.settings.includes('backup = 2') === true,
  TemplateFailed: ({ was, hasDiskFailed }) => was('missing key') || was('broken template') || hasDiskFailed,
  CheckFailed: isCheckFailed,
  VerifyFailed: isCheckFailed,
  // An edit during a verification fails the whole batch.
  WriteFailed: ({ hasDiskFailed, was, file, fineAtMs }) =>
    hasDiskFailed ||
    was('shortage') ||
    [...(file.program?.files() ?? []), ...file.verifiedWith].some(({ editedAtMs }) => editedAtMs >= fineAtMs),
  StateFailed: ({ hasDiskFailed }) => hasDiskFailed,
  ReloadFailed: ({ was }) => was('failed reload'),
  ReloadInterrupted: ({ was }) => was('exit'),
  ServiceConflict: ({ world: { keys }, file, fineAtMs }) =>
    keys.valuesSince(file.key, fineAtMs).some((value) => hasDefect(value, '!port')),
  ServiceUnreachable: isRejected,
  ServiceRejected: isRejected,
  ServiceFailed: isRejected,
  RestartRequired: ({ was }) => was('no effect'),
  NotInEffect: ({ was }) => was('no effect'),
  ServiceCrashed: ({ file, question }) => file.service?.hasBeen('crashed', question.askedAtMs) === true,
};

/** The same for warnings. Most of them describe the present. */
const WARNINGS: Partial<Record<ReasonCode, Truth>> = {
  NotRunning: ({ file, question }) => file.service?.hasBeen('stopped', question.askedAtMs) === true,
  Unverified: (evidence) => evidence.is('no proof') || mayBeUnknown(evidence),
  StartWouldFail: ({ world, file, question: { askedAtMs, isFresh } }) =>
    world.causes.has('failed check', file, isFresh ? askedAtMs : Math.max(0, askedAtMs - RECHECK_MS)),
  KeysDeleted: ({ was }) => was('missing key'),
  EditOverwritten: hasEverBeenEdited,
  OtherWriter: hasEverBeenEdited,
};

/** Whether a look at the file's service may have been unable to tell whether it runs. */
function mayBeUnknown({ file: { service }, question, is }: Evidence): boolean {
  const { askedAtMs, isFresh } = question;
  if (service === undefined) return false;
  const isRestarted = !isFresh && service.restartedAtMs >= askedAtMs;
  const isDown = service.hasBeen('stopped', askedAtMs) || service.hasBeen('crashed', askedAtMs);
  return is('shortage') || isRestarted || (isDown && service.wasInTransition(askedAtMs));
}

/** Checks the problems and warnings of an answer in both directions: each is true, and none about a service is missing. */
export class ProblemCheck {
  readonly #world: World;
  readonly #fineAtMs = new Map<ManagedFile, number>();

  constructor(world: World) {
    this.#world = world;
  }

  ask(): CheckedQuestion {
    return { askedAtMs: this.#world.clock.monotonicMs(), fineAtMs: new Map(this.#fineAtMs) };
  }

  /** An answer has called the file up to date. */
  onUpToDate(file: ManagedFile, { askedAtMs }: CheckedQuestion): void {
    this.#fineAtMs.set(file, askedAtMs);
  }

  /** `codes` are the reason and the warnings that an answer has for the file. */
  checkTrue(file: ManagedFile, codes: readonly string[], question: CheckedQuestion, answer: string): void {
    for (const code of codes as readonly ReasonCode[]) {
      // The checks of liveness show that nothing stays pending.
      if (REASONS[code].state === 'Pending') continue;
      this.#world.check(
        code in WARNINGS ? 'a warning is true' : 'a named problem is true',
        this.#isTrue(code, file, question),
        `${answer} has ${code} for ${file.dest}${file.service ? `, and ${file.service.name} is ${file.service.state}` : ''}`,
        this.#exemptionsOf(code, file, question),
      );
    }
  }

  /** A service that has been down ever since the question must be named, whatever else is wrong with the file. */
  checkNamed(
    file: ManagedFile,
    codes: readonly string[],
    question: CheckedQuestion,
    answer: string,
    exemptions: Exemptions = {},
  ): void {
    const { service } = file;
    if (service === undefined || service.state === 'running') return;
    this.#world.check(
      'a service that is down is named',
      codes.includes(service.state === 'crashed' ? 'ServiceCrashed' : 'NotRunning'),
      `${service.name} is ${service.state}, but ${answer} has [${codes.join(', ')}] for ${file.dest}`,
      {
        'an edit of conf.d is taking effect': file.hasMovedSince(question.askedAtMs),
        'the service has changed meanwhile': service.stateSinceMs >= question.askedAtMs,
        "a service that can't be looked up is unverified":
          codes.includes('Unverified') && mayBeUnknown(this.#evidence(file, question)),
        'a stop during a change passes for a crash':
          codes.includes('ServiceCrashed') &&
          this.#world.causes.has('stop during a change', file, question.askedAtMs),
        ...exemptions,
      },
    );
  }

  /** Whether any problem, or any warning, would be true of the file. */
  hasAny(kind: 'problem' | 'warning', file: ManagedFile, question: CheckedQuestion): boolean {
    const codes = kind === 'problem' ? [...Object.keys(PROBLEMS), 'GroupBlocked'] : Object.keys(WARNINGS);
    return codes.some((code) => this.#isTrue(code as ReasonCode, file, question));
  }

  #exemptionsOf(
    code: ReasonCode,
    file: ManagedFile,
    { askedAtMs, hasTimedOut }: CheckedQuestion,
  ): Exemptions {
    const { causes, destinations, diskFaults } = this.#world;
    // The file that holds up a group may have left it.
    const files = OF_GROUP.includes(code) ? destinations : [file];
    return {
      'an edit of conf.d is taking effect': files.some((one) => one.hasMovedSince(askedAtMs)),
      // The check can't be repeated then.
      'a file operation has failed': code === 'StartWouldFail' && diskFaults.lastAtMs >= askedAtMs,
      'a wait that times out may not have looked': hasTimedOut === true && OF_SERVICE.includes(code),
      'a stop during a change passes for a crash':
        code === 'ServiceCrashed' && causes.has('stop during a change', file, askedAtMs),
      'three quick restarts pass for a crash loop':
        (code === 'ServiceCrashed' || code === 'Unverified') && file.service?.seemsToLoop(askedAtMs) === true,
      'a file stays unverified until its own next reload':
        code === 'Unverified' && causes.has('earlier lack of proof', file, askedAtMs),
    };
  }

  #isTrue(code: ReasonCode, file: ManagedFile, question: CheckedQuestion): boolean {
    if (!OF_GROUP.includes(code))
      return (PROBLEMS[code] ?? WARNINGS[code])?.(this.#evidence(file, question)) === true;
    const others = file.program?.files().filter((other) => other !== file) ?? [];
    return others.some((other) => {
      const evidence = this.#evidence(other, question, question.fineAtMs.get(file));
      return Object.values(PROBLEMS).some((isTrue) => isTrue?.(evidence));
    });
  }

  #evidence(
    file: ManagedFile,
    question: CheckedQuestion,
    fineAtMs = question.fineAtMs.get(file) ?? 0,
  ): Evidence {
    const world = this.#world;
    return {
      world,
      file,
      question,
      is: (cause) => world.causes.has(cause, file, question.askedAtMs),
      was: (cause) => world.causes.has(cause, file, fineAtMs),
      hasDiskFailed: world.diskFaults.lastAtMs >= fineAtMs - HANG_TIMEOUT_MS,
      fineAtMs,
    };
  }
}
