import type { ErrorPosition } from '../../../lib/index.ts';
import type { Exit } from '../../../lib/subprocess/index.ts';
import { goQuote } from '../../../lib/text/index.ts';
import type { Step } from '../../../proto/index.ts';
import type { TimeoutSetting } from '../../../services/index.ts';
import { type PairProblem, pairText } from './certificates.ts';
import {
  always,
  commandText,
  correctionSteps,
  entry,
  lines,
  run,
  type Situation,
  undoSteps,
  type Variants,
  withOutput,
} from './entry.ts';
import { type HookChanges, skipSteps, stuckText } from './hooks.ts';

interface CommandResult {
  readonly exit: Exit;
  readonly output: string;
}

/** A check that has run to its end, and has failed. */
export type FailedCheck = CommandResult;

interface Diagnosed {
  /** The previous files fail their check too, so nothing shows that the change is at fault. */
  readonly failsWithoutChange?: true;
}

export interface OfService {
  readonly service: string;
  readonly detail: string;
}

interface ServiceResult extends OfService {
  readonly output: string;
}

interface DefinitionError {
  readonly detail: string;
  /** The definition can't be loaded, whatever the keys are. */
  readonly isLoadError?: true;
  readonly usesLastValid?: boolean;
}

/** New files have failed at their destinations. */
interface FailedInPlace {
  readonly rolledBack: boolean;
  /** The same files may pass later: they lack something on the host, such as a port, or nothing says why they fail. */
  readonly mayHeal?: boolean;
}

interface AwaitsStart {
  /** The reason is that of an earlier attempt. The service is stopped, so no new one is made: see `rejection.ts`. */
  readonly awaitsStart?: boolean;
}

interface ProbeFailure {
  readonly hasFailedProbe?: boolean;
  /** The content is known to be the cause, so only an operator retries it: see `reconcile/rules/failed-probes.ts`. */
  readonly staysOut?: boolean;
}

interface TimedOut {
  /** The service hasn't rejected the files, but has shown no sign of loading them within this timeout. */
  readonly exceeded?: TimeoutSetting;
}

/** The service doesn't run with the files that are in place. */
const NOT_LOADED = {
  /** There are no other files to roll back to. */
  ServiceFailed: entry<ServiceResult & TimedOut>({
    summary: "its service didn't take its files",
    message: (result) =>
      lines(
        `${result.service} ${failureVerb(result)} its files: ${serviceText(result)}`,
        timeoutAdvice(result),
      ),
    steps: repairSteps,
  }),

  RestartRequired: entry<OfService>({
    summary: 'not in effect until its service is restarted',
    message: notInEffectText,
    steps: restartSteps,
  }),

  /** This ends by itself, when another process has left or the service has settled. `detail` says which. */
  NotInEffect: entry<OfService>({
    summary: 'not in effect in all processes of its service',
    message: notInEffectText,
  }),
};

/** The change was tried, and didn't work. */
export const FAILED = {
  /** conf.d has an error, or asks for something that this host can't do. */
  ConfigInvalid: entry<DefinitionError>({
    summary: 'its configuration has an error',
    keepsOldFile: ({ isLoadError }) => isLoadError !== true,
    quotes: 'ownFile',
    message: definitionText,
    steps: ({ isLoadError }, situation) => (isLoadError ? loadErrorSteps(situation) : []),
  }),

  /** The template can't be loaded or rendered, or its text isn't valid in its `output_format`. */
  TemplateFailed: entry<DefinitionError & { item?: string; position?: ErrorPosition | undefined }>({
    summary: "it can't be rendered",
    keepsOldFile: ({ usesLastValid }) => usesLastValid !== true,
    quotes: 'ownFile',
    message: (error) =>
      definitionText(error) + (error.item === undefined ? '' : ` (item ${goQuote(error.item)})`),
    steps: ({ isLoadError }, situation) =>
      isLoadError ? loadErrorSteps(situation) : correctionSteps(situation),
  }),

  /** The destination can't be read or replaced. */
  WriteFailed: entry<DiskFailure>({
    summary: "it can't be written",
    keepsOldFile: always,
    quotes: 'ownFile',
    otherSummary: fullDisk,
    message: (failure) => diskText(failure) + writeAdvice(failure.errno),
    steps: (_, situation) => [retryAfterCorrection(situation)],
  }),

  StateFailed: entry<DiskFailure>({
    summary: "its record in the state directory can't be read or saved",
    quotes: 'ownFile',
    otherSummary: fullDisk,
    message: diskText,
    steps: (_, situation) => [retryAfterCorrection(situation)],
  }),

  /** An exception that no step has an explanation for. */
  UnexpectedError: entry<{ detail: string }>({
    summary: 'confetd has met an unexpected error',
    message: ({ detail }) => `unexpected error: ${detail}`,
    steps: () => [{ text: 'confetd tries again. If the error stays, please report it as a bug' }],
  }),

  /** `isLocated` is set if `output` names and quotes lines of the file. */
  CheckFailed: entry<CommandResult & Diagnosed & { isLocated: boolean; hint?: string | undefined }>({
    summary: 'check failed',
    keepsOldFile: always,
    // confd's wording.
    message: (check) =>
      lines(
        `Config check failed: ${check.isLocated ? check.output : commandText(check)}`,
        check.hint,
        diagnosisText(check),
      ),
    steps(check, situation) {
      // If a line is rejected after a change of keys, the host is an unlikely cause.
      const undos = check.isLocated && !check.failsWithoutChange ? undoSteps(situation) : [];
      return undos.length > 0 ? undos : rejectionSteps(check, situation);
    },
  }),

  VerifyFailed: entry<CommandResult & FailedInPlace & Diagnosed>({
    summary: 'verify failed',
    keepsOldFile: ({ rolledBack }) => rolledBack,
    message: (verify) =>
      verify.rolledBack
        ? lines(`verify failed, the file was rolled back: ${commandText(verify)}`, diagnosisText(verify))
        : lines(`verify failed: ${commandText(verify)}`, NOT_ROLLED_BACK),
    steps: rejectionSteps,
  }),

  ReloadFailed: entry<CommandResult & { rolledBack: boolean }>({
    summary: 'reload failed',
    keepsOldFile: ({ rolledBack }) => rolledBack,
    message: (reload) =>
      `reload failed: ${commandText(reload)}${reload.rolledBack ? '; the file was rolled back' : ''}`,
    steps: (_, situation) => [...undoSteps(situation), retryAfterRepair(situation)],
  }),

  /** If confetd has stopped repeatedly during the reload, the reload waits for the next change. */
  ReloadInterrupted: entry<{ isRepeated: boolean }>({
    summary: 'confetd has stopped during its reload',
    quotes: 'names',
    message: ({ isRepeated }) =>
      isRepeated
        ? 'confetd has stopped twice during this reload: does the command restart confetd? It runs again when the file or the command changes'
        : 'the reload was interrupted because confetd is stopping: it is repeated at the next start',
  }),

  /** If both halves are in this file, `digest` identifies its content. */
  KeyUnusable: entry<PairProblem & { digest?: string }>({
    summary: "its certificate or private key can't be used",
    keepsOldFile: always,
    message: pairText,
    steps: (_, situation) => undoSteps(situation),
  }),

  /**
   * The file would harm the service in a way that its check doesn't detect, such as with a port that is in use. `quotes`
   * is set if `detail` quotes no other file.
   */
  ServiceConflict: entry<OfService & AwaitsStart & { quotes?: 'ownFile' }>({
    summary: "its service can't use the new file",
    keepsOldFile: always,
    message: ({ service, detail, awaitsStart }) =>
      lines(`${service} can't use the new file: ${detail}`, awaitsStart ? stoppedText(service) : undefined),
    steps: rejectionSteps,
  }),

  /** The service couldn't be notified, so nothing is known about the new file. */
  ServiceUnreachable: entry<ServiceResult & { rolledBack: boolean }>({
    summary: "its service doesn't know of the new file yet",
    keepsOldFile: ({ rolledBack }) => rolledBack,
    message: (result) =>
      result.rolledBack
        ? `${result.service} doesn't know of the new file yet, so it was rolled back: ${serviceText(result)}`
        : lines(
            `${result.service} doesn't know of the new file yet: ${serviceText(result)}`,
            NOT_ROLLED_BACK,
          ),
    steps: (_, situation) => [retryAfterCorrection(situation)],
  }),

  /** `cause` is set if the service doesn't run with the previous file either. */
  ServiceRejected: entry<
    ServiceResult &
      FailedInPlace &
      AwaitsStart &
      TimedOut &
      ProbeFailure & { cause?: Variants<typeof NOT_LOADED> | undefined }
  >({
    summary: "its service didn't take the new file",
    keepsOldFile: ({ rolledBack }) => rolledBack,
    message(result) {
      const { service, rolledBack, awaitsStart, cause } = result;
      const failed = `${service} ${failureVerb(result)} the new file`;
      const advice = timeoutAdvice(result, cause?.code === 'ServiceFailed' ? cause : undefined);
      if (!rolledBack) return lines(`${failed}: ${serviceText(result)}`, advice, NOT_ROLLED_BACK);
      const outlook = awaitsStart ? stoppedText(service) : retryText(result);
      if (cause === undefined)
        return lines(`${failed}, so it was rolled back: ${serviceText(result)}`, advice, outlook);
      const previous =
        cause.code === 'ServiceFailed'
          ? `The file was rolled back, but ${service} ${cause.exceeded ? 'timed out loading' : 'rejects'} the previous configuration as well: ${serviceText(cause)}`
          : `The file was rolled back, but that is ${notInEffectText(cause)}`;
      return lines(`${failed}: ${serviceText(result)}`, previous, advice, outlook);
    },
    steps(result, situation) {
      const { cause } = result;
      // A service that also rejects the previous file wouldn't be helped by the previous keys.
      if (cause?.code === 'ServiceFailed') return repairSteps(cause, situation);
      return cause?.code === 'RestartRequired'
        ? [...undoSteps(situation), ...restartSteps(cause, situation)]
        : rejectionSteps(result, situation);
    },
  }),

  ...NOT_LOADED,

  /** The service has exited, or keeps exiting, since it loaded the files. */
  ServiceCrashed: entry<OfService & { needsOperator?: true }>({
    summary: 'its service has crashed',
    message: ({ service, detail }) =>
      `${service} has crashed: ${detail}. If the last change caused that, correct or undo it`,
    // If confetd can't start the service, neither a retry nor a rollback would end the problem.
    steps: ({ service, needsOperator }, situation) =>
      needsOperator
        ? [{ text: `Start ${service} by hand` }]
        : [
            run(`To start ${service} with the files as they are`, 'retry', situation.dest),
            ...undoSteps(situation),
          ],
  }),

  /** Concerns the whole daemon. `detail` is the backend's error. */
  SourceLost: entry<{ source: string; detail: string }>({
    summary: "the keys' backend can't be reached",
    message: ({ source, detail }) => `the source ${source} is lost, so all files stay as they are: ${detail}`,
    steps: () => [{ text: 'Repair the backend, or the way to it. confetd then continues by itself' }],
  }),

  /** A command or a request has failed. `isMissed`: the hook has started after the change that a caller waits for. */
  HookFailed: entry<
    (HookChanges & (CommandResult | { detail: string; output: string })) | { isMissed: true }
  >({
    summary: 'hook failed',
    message: (result) =>
      'isMissed' in result
        ? "the hook has started after this change, and doesn't run for it: change the key again, or run the hook's command by hand"
        : `hook failed on ${stuckText(result)}: ${'exit' in result ? commandText(result) : withOutput(result)}`,
    steps(result, situation) {
      if ('isMissed' in result) return [];
      // Usually the command or its receiver is at fault, and skipping would lose a good change.
      const skip = skipSteps(result, situation).map((step) => ({ ...step, isDetail: true }));
      return [retryAfterCorrection(situation), ...skip];
    },
  }),
};

const NOT_ROLLED_BACK = "The file can't be rolled back: the log says why. This is tried again";

/** Whether a file, or the one that holds it back, has failed a check that the previous files fail too. */
export function failsWithoutChange(reason: object | undefined): boolean {
  if (reason === undefined) return false;
  return (
    'failsWithoutChange' in reason || ('cause' in reason && failsWithoutChange(reason.cause ?? undefined))
  );
}

function diagnosisText({ failsWithoutChange }: Diagnosed): string | undefined {
  return (
    failsWithoutChange && "The check fails with the previous files too, so undoing the change wouldn't help"
  );
}

/** A check or a service has rejected a content. Either the content is wrong, or the host lacks something for it. */
function rejectionSteps(
  { awaitsStart, staysOut, failsWithoutChange }: object & AwaitsStart & ProbeFailure & Diagnosed,
  situation: Situation,
): readonly Step[] {
  if (failsWithoutChange) {
    const then = situation.isDaemon ? '. confetd then tries again by itself' : ', and run confetd again';
    return [{ text: `Repair what the check names${then}` }];
  }
  if (staysOut && !awaitsStart && !situation.isDaemon)
    return [
      ...undoSteps(situation),
      { text: 'To retry it in a one-shot run, run confetd once without --state-dir' },
    ];
  if (awaitsStart !== true) return [...correctionSteps(situation), retryAfterRepair(situation)];
  const purpose = 'To write the file from the current keys anyway';
  return [
    ...undoSteps(situation),
    situation.isDaemon
      ? run(purpose, 'retry', situation.dest)
      : { text: `${purpose}, remove it and start confetd again` },
  ];
}

function definitionText({ detail, usesLastValid }: DefinitionError): string {
  return lines(
    detail,
    usesLastValid ? 'The last valid version stays in use, so changes of keys are still applied' : undefined,
  );
}

function loadErrorSteps({ isDaemon }: Situation): readonly Step[] {
  return isDaemon ? [{ text: 'Correct the file that the error names. confetd then loads it by itself' }] : [];
}

function retryAfterRepair({ dest }: Situation): Step {
  return { ...run('If the host is at fault, repair it, and then try again', 'retry', dest), isDetail: true };
}

function retryAfterCorrection({ dest }: Situation): Step {
  return run('After you have fixed the cause, to try again at once', 'retry', dest);
}

function repairSteps({ service, exceeded }: OfService & TimedOut, situation: Situation): readonly Step[] {
  return [
    exceeded ? retryAfterCorrection(situation) : run(`After repairing ${service}`, 'retry', situation.dest),
  ];
}

function failureVerb({ hasFailedProbe, exceeded }: ProbeFailure & TimedOut): string {
  if (hasFailedProbe) return 'was unhealthy with';
  return exceeded ? 'timed out loading' : 'rejected';
}

/** Names the setting for the timeout of a change, or else for that of its rollback. */
function timeoutAdvice(change: TimedOut, rollback?: TimedOut): string | undefined {
  const exceeded = change.exceeded ?? rollback?.exceeded;
  if (exceeded === undefined) return undefined;
  const setting =
    exceeded === 'reloadTimeout' ? 'reload_cmd_timeout in the resource' : 'proof.timeout in its recipe';
  return `If the service is only slow, raise ${setting}`;
}

function restartSteps({ service }: OfService, { dest }: Situation): readonly Step[] {
  return [
    { text: `Restart ${service}, or set allow_restart = true in the resource's service` },
    run('After setting allow_restart', 'retry', dest),
  ];
}

function retryText({ staysOut, mayHeal }: FailedInPlace & ProbeFailure): string {
  if (staysOut) return 'This content stays out until it changes, or until you retry it';
  return `It is tried again ${mayHeal ? 'later' : 'after a change'}`;
}

function stoppedText(service: string): string {
  return `The file stays as it is until ${service} runs again, because a new version could keep it from starting`;
}

function notInEffectText({ service, detail }: OfService): string {
  return `not in effect: ${service}: ${detail}`;
}

function serviceText({ detail, output }: ServiceResult): string {
  return lines(detail, output);
}

/** The system's message may name only a temporary file, and doesn't say what to change. */
/** `errno` is a code such as ENOSPC, if the system has given one. */
type DiskFailure = { errno?: string | undefined; detail: string };

function fullDisk({ errno }: DiskFailure): string | undefined {
  return errno === 'ENOSPC' || errno === 'EDQUOT' ? 'the disk is full' : undefined;
}

function diskText(failure: DiskFailure): string {
  return [fullDisk(failure) ?? [], failure.detail].flat().join(': ');
}

function writeAdvice(errno: string | undefined): string {
  if (errno === 'EACCES')
    return ': run confetd as a user who may write to dest or its directory, or change dest';
  return errno === 'EROFS'
    ? ": mount a writable volume at dest or its directory, add it to ReadWritePaths= if confetd's unit protects it, or change dest"
    : '';
}
