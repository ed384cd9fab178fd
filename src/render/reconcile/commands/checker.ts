import { basename } from 'node:path';
import { assert, ConfetdError, messageOf } from '../../../lib/index.ts';
import type { Clock, Log } from '../../../lib/io/index.ts';
import {
  type CommandResult,
  type CommandSpec,
  commandText,
  commandTitle,
  describeExit,
  type Exit,
  hasSrcPlaceholder,
  type RunCommand,
  substituteDest,
} from '../../../lib/subprocess/index.ts';
import { goQuote } from '../../../lib/text/index.ts';
import {
  type CheckContext,
  type CommandFiles,
  reportsHostError,
  runForFiles,
  type Services,
} from '../../../services/index.ts';
import { checkUserOf, type Resource } from '../../confdir/index.ts';
import type { ManagedFile, Redact, Sensitivity } from '../../desired/index.ts';
import {
  type CommandRecord,
  type FoundWarning,
  type Reason,
  type RecordUpdate,
  reasonOf,
} from '../../model/index.ts';
import { type ReconcileListener, whileRunning } from '../listener.ts';
import { type FileInPlace, PER_FILE, type PlannedCheck, planCheck, planVerification } from './check-plan.ts';
import { type CheckResult, notInstalled } from './check-result.ts';
import {
  aboutDestination,
  diagnostics,
  type Examined,
  firstPosition,
  MAX_CHECK_LINES,
} from './diagnostics.ts';
import { lastLines, redactOutput, skippedProgram } from './output.ts';
import { findWarnings, isParse } from './warnings.ts';

export interface CheckerDeps {
  readonly runCheck: RunCommand;
  readonly runVerify: RunCommand;
  readonly services: Services;
  readonly clock: Clock;
  readonly log: Log;
  readonly sensitivity: Sensitivity;
  readonly listener: Pick<ReconcileListener, 'emit' | 'activity' | 'onCommandEnded'>;
  /** Cancels the commands. */
  readonly stopping: AbortSignal;
}

/** The reason why files have to be rolled back, and the command that has found it. */
export interface VerifyFailure {
  readonly reason: Extract<Reason, { code: 'VerifyFailed' }>;
  /** Must not be shown. */
  readonly unredactedOutput: string;
  readonly text: string;
  readonly command: PlannedCheck;
}

/** Runs the commands that examine new files: `check_cmd` before the swap, and `verify_cmd` after it. */
export class Checker {
  readonly #deps: CheckerDeps;
  /** The files that were checked by a recipe with a `cleanup_cmd`, until their change has ended. */
  readonly #checked = new WeakMap<ManagedFile, CheckContext>();
  /** What the service has said when it last accepted a file, until the end of that reconcile. Later parses have a higher `order`. */
  readonly #warnings = new WeakMap<
    ManagedFile,
    { readonly found: readonly FoundWarning[]; readonly order: number }
  >();
  #parses = 0;

  constructor(deps: CheckerDeps) {
    this.#deps = deps;
  }

  /**
   * Checks the staged file at `path`. A failure names the destination instead. `namesPrevious` is set if a
   * `blindCheckCmd` has failed, and the command or its output names the destination. Fails if the check can't be run.
   */
  async check(
    file: ManagedFile,
    path: string,
    content: Buffer,
    revision: number,
    resource = file.resource,
  ): Promise<CheckResult & { readonly command: CommandRecord; readonly namesPrevious?: boolean }> {
    const { sensitivity, listener } = this.#deps;
    const { dest, mainFileHint } = resource;
    const planned = planCheck(file, resource, revision);
    assert(planned !== undefined, `${dest} has no check`);
    if (hasSrcPlaceholder(planned.command)) assertNoForeignSyntax(path, resource);
    const [result, command] = await this.#run(planned, {
      staged: path,
      context: await this.#context(planned),
    });
    const program = skippedProgram(result);
    if (program !== undefined) {
      const skipped = notInstalled(program);
      // Reported once, not for every change.
      if (skippedProgram(file.record.value.check) !== program)
        listener.emit({ type: 'skipped', dests: [dest], reason: skipped.detail });
      return { ...skipped, command };
    }
    if (result.ok) return { result: 'passed', command };
    const redact = sensitivity.outputRedactor([resource]);
    const isPublic = !sensitivity.isSensitive(resource);
    const reason = checkFailure(result, { path, dest, content, isPublic }, mainFileHint, redact);
    const failed = { result: 'failed', reason, dest, command } as const;
    if (resource.blindCheckCmd === undefined || result.exit.type !== 'exited') return failed;
    const text = `${commandText(substituteDest(planned.command, dest))}\n${result.output}`;
    return { ...failed, namesPrevious: text.includes(basename(dest)) || PER_FILE.test(text) };
  }

  /** Runs each of the selected verify commands of the files once, up to the first that fails. */
  async verify(
    swapped: readonly FileInPlace[],
    isSelected: (command: PlannedCheck) => boolean,
  ): Promise<{ readonly updates: readonly RecordUpdate[]; readonly failure: VerifyFailure | undefined }> {
    const updates: RecordUpdate[] = [];
    const contents = new Map(swapped.map(({ file, content }) => [file.dest, content]));
    for (const command of planVerification(swapped).filter(isSelected)) {
      const failure = await this.#verify(command, updates, contents);
      if (failure !== undefined) return { updates, failure };
    }
    return { updates, failure: undefined };
  }

  /**
   * After the rollback, repeats a verify command that has failed, and returns how the previous files fail it. A
   * command for a file that the rollback has removed counts as passed: it would fail only because that file is missing.
   */
  async repeat(
    { command, text }: VerifyFailure,
    isRemoved: (dest: string) => boolean,
  ): Promise<VerifyFailure['reason'] | undefined> {
    const { dest } = command.resource;
    if (isRemoved(dest) && (text.includes(dest) || PER_FILE.test(text))) return undefined;
    return (await this.#verify(command, []))?.reason;
  }

  /** Runs all that would examine files if they were new, on their destinations. Returns the failures by destination. */
  async checkInPlace(
    inPlace: readonly FileInPlace[],
  ): Promise<{ readonly updates: readonly RecordUpdate[]; readonly failures: ReadonlyMap<string, Reason> }> {
    const updates: RecordUpdate[] = [];
    const failures = new Map<string, Reason>();
    for (const { file, resource = file.resource, revision } of inPlace) {
      const { dest, checkCmd, combinedVerifyCmd, service } = resource;
      // Without a service, `check_cmd` examines only new files, as in confd. A `combinedVerifyCmd` takes the place of
      // the check, and runs below, once for all files.
      if (service === undefined || checkCmd === undefined || combinedVerifyCmd !== undefined) continue;
      const checked = await this.check(file, dest, Buffer.alloc(0), revision, resource).catch(
        (error: unknown) => ({ result: 'failed', reason: reasonOf(error), command: undefined }) as const,
      );
      updates.push({ dest, type: 'Ran', kind: 'check', command: checked.command });
      if (checked.result === 'failed') failures.set(dest, checked.reason);
    }
    for (const command of planVerification(inPlace)) {
      const { reason } = (await this.#verify({ ...command, inputs: command.files }, updates)) ?? {};
      if (reason === undefined) continue;
      const { exit, output } = reason;
      for (const { dest } of command.files)
        failures.set(dest, { code: 'CheckFailed', exit, output, isLocated: false });
    }
    return { updates, failures };
  }

  async #verify(
    command: PlannedCheck,
    updates: RecordUpdate[],
    contents?: ReadonlyMap<string, Buffer | undefined>,
  ): Promise<VerifyFailure | undefined> {
    const files = command.inputs.map(({ resource, dest }) => ({ resource, content: contents?.get(dest) }));
    const failure = (exit: Exit, output: string): VerifyFailure => ({
      reason: {
        code: 'VerifyFailed',
        exit,
        output: lastLines(redactOutput(output, files, this.#deps.sensitivity), MAX_CHECK_LINES),
        rolledBack: false,
        ...(reportsHostError(output) && { mayHeal: true }),
      },
      unredactedOutput: output,
      text: commandText(command.command),
      command,
    });
    let context: CheckContext | undefined;
    try {
      context = await this.#context(command);
    } catch (error) {
      return failure({ type: 'notStarted', program: 'the check', error: messageOf(error) }, '');
    }
    const [{ ok, exit, output }, ran] = await this.#run(command, { context });
    for (const { dest } of command.files) updates.push({ dest, type: 'Ran', kind: 'verify', command: ran });
    return ok ? undefined : failure(exit, output);
  }

  /**
   * Must be called at the end of a change, when its `refused` files are as they were before. Runs the `cleanup_cmd` of
   * their service if they were checked: nginx -t, for one, gives the running service's directories to the new `user`.
   */
  async cleanUp(files: Iterable<ManagedFile>, refused: (file: ManagedFile) => boolean): Promise<void> {
    const { runVerify, log, stopping: signal } = this.#deps;
    let due: { readonly resource: Resource; readonly context: CheckContext } | undefined;
    for (const file of files) {
      const context = this.#checked.get(file);
      this.#checked.delete(file);
      if (context !== undefined && refused(file)) due = { resource: file.resource, context };
    }
    const command = due?.resource.service?.cleanupCmd;
    if (due === undefined || command === undefined) return;
    const { exit } = await runVerify(command, {
      timeoutMs: due.resource.verifyTimeoutMs,
      context: due.context,
      signal,
    });
    log.debug({ command, outcome: describeExit(exit) }, 'command ran');
  }

  /**
   * Must be called with all files of a reconcile at its end. Returns the warnings of the last parse that one of the
   * `selected` files has passed, without redaction; undefined if there was none.
   */
  takeWarnings(
    files: readonly ManagedFile[],
    selected: readonly ManagedFile[],
  ): readonly FoundWarning[] | undefined {
    const [last] = selected
      .flatMap((file) => this.#warnings.get(file) ?? [])
      .sort((a, b) => b.order - a.order);
    for (const file of files) this.#warnings.delete(file);
    return last?.found;
  }

  /**
   * Has the service of these files parse the configuration that is in place, and returns its warnings without redaction.
   * Returns undefined if the parse fails, or if the service's driver recognizes no warnings. Never rejects.
   */
  async readWarningsInPlace(files: Iterable<ManagedFile>): Promise<readonly FoundWarning[] | undefined> {
    for (const file of files) {
      const { resource, dest } = file;
      const { service, combinedVerifyCmd, verifyCmd, checkCmd, verifyTimeoutMs } = resource;
      if (service === undefined || findWarnings(this.#deps.services(service), '', 'check') === undefined)
        break;
      const command = [combinedVerifyCmd, verifyCmd, checkCmd].find((one) => one && isParse(one, service));
      if (command === undefined) continue;
      try {
        // No file is passed, because the files in place need no `cleanup_cmd`.
        const context = await this.#context({ files: [], resource, user: checkUserOf(resource, command) });
        const revision = file.record.value.applied?.revision ?? 0;
        await this.#run(
          { kind: 'check', command, inputs: [file], timeoutMs: verifyTimeoutMs, revision },
          { staged: dest, context },
        );
      } catch (error) {
        this.#deps.log.debug({ dest, error: messageOf(error) }, "the files in place can't be checked");
      }
      return this.takeWarnings([file], [file]);
    }
    return undefined;
  }

  #keepWarnings(command: CommandSpec, files: readonly ManagedFile[], output: string): void {
    const spec = files[0]?.resource.service;
    const found = spec && isParse(command, spec) && findWarnings(this.#deps.services(spec), output, 'check');
    if (!found) return;
    const parse = { found, order: ++this.#parses };
    for (const file of files) this.#warnings.set(file, parse);
  }

  async #context({
    files,
    resource: { service },
    user,
  }: Pick<PlannedCheck, 'files' | 'resource' | 'user'>): Promise<CheckContext | undefined> {
    if (service === undefined || user === undefined) return undefined;
    const context = await this.#deps.services(service).configuration?.checkContext(user);
    if (context !== undefined && service.cleanupCmd !== undefined)
      for (const file of files) this.#checked.set(file, context);
    return context;
  }

  /** The output of the result isn't redacted. */
  async #run(
    { kind, command, inputs: files, timeoutMs, revision }: Omit<PlannedCheck, 'files' | 'resource' | 'user'>,
    target: Pick<CommandFiles, 'staged' | 'context'>,
  ): Promise<[CommandResult, CommandRecord]> {
    const { runCheck, runVerify, clock, log, sensitivity, listener, stopping: signal } = this.#deps;
    const dests = files.map(({ dest }) => dest);
    const result = await whileRunning(kind, files, { clock, listener }, () =>
      runForFiles(
        kind === 'check' ? runCheck : runVerify,
        command,
        { ...target, dests, revision },
        { timeoutMs, signal },
      ),
    );
    const { ok, exit, durationMs } = result;
    // A staged file no longer exists when somebody reads this.
    const [dest = ''] = dests;
    const shown = substituteDest(command, dest);
    if (ok && exit.type === 'exited')
      this.#keepWarnings(
        command,
        files,
        aboutDestination(result.output, { path: target.staged ?? dest, dest }),
      );
    const output = redactOutput(result.output, files, sensitivity);
    log.debug({ command: shown, outcome: describeExit(exit), ms: durationMs, output }, 'command ran');
    return [
      result,
      {
        at: clock.wallMs(),
        ok,
        exit,
        detail: '',
        durationMs,
        command: commandTitle(shown),
        revision,
      },
    ];
  }
}

/** The reason for a `check_cmd` that has failed. */
export function checkFailure(
  result: CommandResult,
  examined: Examined,
  mainFileHint: string | undefined,
  redact: Redact,
): Reason {
  const located = diagnostics(result.output, examined);
  const output = redact(
    located ?? lastLines(aboutDestination(result.output, examined), MAX_CHECK_LINES),
    firstPosition(result.output, [examined]),
  );
  // nginx and Apache say this of a directive that belongs into another context.
  const hint = result.output.includes('not allowed here') ? mainFileHint : undefined;
  return { code: 'CheckFailed', exit: result.exit, output, isLocated: output === located, hint };
}

/**
 * A file is staged where the links in `dest` lead, and the owner of a link chooses that path. So it may have a
 * character that means something to a shell only if the operator's own paths have it too.
 */
function assertNoForeignSyntax(staged: string, { dest, stageDir = '' }: Resource): void {
  const special = staged.match(/[^\w@%+=:,./\u00a0-\uffff-]/g) ?? [];
  const foreign = special.find((character) => !`${dest}${stageDir}`.includes(character));
  if (foreign === undefined) return;
  throw new ConfetdError(
    'config',
    `the check wasn't run, because the path of the staged file, ${goQuote(staged)}, contains ${goQuote(foreign)}: set dest to the file that its links lead to, or write "$CONFETD_SRC" instead of {{.src}}`,
  );
}
