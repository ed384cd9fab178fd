import { ConfetdError, messageOf } from '../../../lib/index.js';
import type { Clock, Log } from '../../../lib/io/index.js';
import type { CommandResult, CommandSpec, RunCommand } from '../../../lib/subprocess/index.js';
import {
  commandText,
  commandTitle,
  describeExit,
  hasSrcPlaceholder,
  substituteDest,
} from '../../../lib/subprocess/index.js';
import { goQuote } from '../../../lib/text/index.js';
import { checkUserOf, type Resource } from '../../confdir/index.js';
import { type CheckContext, type CommandSubject, runForFiles, type Services } from '../../service/index.js';
import { type Reason, ReasonError } from '../core/reasons.js';
import type { CommandRecord } from '../disk/record.js';
import type { ManagedFile } from '../file/managed-file.js';
import type { Redact } from '../sensitive/redactions.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';
import { describeSkip } from '../status/messages.js';
import type { Reporter } from '../status/reporter.js';
import { aboutDestination, diagnostics, type Examined, firstPosition } from './diagnostics.js';
import { lastLines, missingProgram, redactOutput } from './output.js';

export interface CheckerDeps {
  readonly runCheck: RunCommand;
  readonly runVerify: RunCommand;
  readonly services: Services;
  readonly clock: Clock;
  readonly log: Log;
  readonly sensitivity: Sensitivity;
  readonly reporter: Reporter;
  /** See `RenderOptions`. */
  readonly skipsUnavailable: boolean;
  /** Cancels the commands. */
  readonly stopping: AbortSignal;
}

/** A file that was swapped in. `isChecked` is false if its check was left to its `jointVerifyCmd`. */
export interface SwappedFile<File = ManagedFile> {
  readonly file: File;
  /** That of the file in its role, if it has one. */
  readonly resource?: Resource;
  readonly revision: number;
  readonly isChecked: boolean;
}

/** The reason why files have to be rolled back, and the command that has found it. */
export interface VerifyFailure {
  readonly reason: Extract<Reason, { code: 'VerifyFailed' }>;
  readonly command: string;
}

/** Runs the commands that examine new files: `check_cmd` before the swap, and `verify_cmd` after it. */
export class Checker {
  readonly #deps: CheckerDeps;
  /** The files that were checked by a recipe with a `cleanup_cmd`, until their change has ended. */
  readonly #checked = new WeakMap<ManagedFile, CheckContext>();

  constructor(deps: CheckerDeps) {
    this.#deps = deps;
  }

  /** Checks the staged file at `path`. Fails with the reason `CheckFailed`, which names the destination instead. */
  async check(
    file: ManagedFile,
    path: string,
    content: Buffer,
    revision: number,
    resource = file.resource,
  ): Promise<void> {
    const { sensitivity, reporter, skipsUnavailable } = this.#deps;
    const { record } = file;
    const { checkCmd, checkTimeoutMs, dest, mainFileHint } = resource;
    if (checkCmd === undefined) return;
    if (hasSrcPlaceholder(checkCmd)) assertNoForeignSyntax(path, resource);
    const context = await this.#context([file], resource, checkUserOf(resource, checkCmd));
    const [result, check] = await this.#run('check', checkCmd, checkTimeoutMs, [file], {
      staged: path,
      context,
      revision,
    });
    const program = skipsUnavailable ? missingProgram(result.exit, result.output) : undefined;
    if (program !== undefined) {
      // Reported once, not for every change.
      if (record.value.check?.skipped?.program !== program)
        reporter.emit({
          type: 'skipped',
          kind: 'check',
          dests: [dest],
          reason: describeSkip(result.exit, program),
        });
      record.update({ check: { ...check, ok: true, skipped: { program } } });
      return;
    }
    record.update({ check });
    if (result.ok) return;
    const redact = sensitivity.outputRedactor([resource]);
    throw new ReasonError(checkFailure(result, { path, dest, content }, mainFileHint, redact));
  }

  /** Runs each verify command of the files once, up to the first that fails. */
  async verify(swapped: readonly SwappedFile[]): Promise<VerifyFailure | undefined> {
    const { sensitivity, skipsUnavailable } = this.#deps;
    const all = swapped.map(({ file }) => file);
    for (const { command, timeoutMs, revision, files, isOfGroup, resource, user } of verifyCommands(
      swapped,
    )) {
      const subject = isOfGroup ? all : files;
      let context: CheckContext | undefined;
      try {
        context = await this.#context(files, resource, user);
      } catch (error) {
        const exit = { type: 'notStarted', program: 'the check', error: messageOf(error) } as const;
        return {
          reason: { code: 'VerifyFailed', exit, output: '', rolledBack: false },
          command: commandText(command),
        };
      }
      const [{ ok, exit, output }, verify] = await this.#run('verify', command, timeoutMs, subject, {
        revision,
        context,
      });
      const program = skipsUnavailable ? missingProgram(exit, output) : undefined;
      for (const { record } of files)
        record.update({
          verify: program === undefined ? verify : { ...verify, ok: true, skipped: { program } },
        });
      if (ok || program !== undefined) continue;
      const shown = lastLines(
        redactOutput(
          output,
          subject.map(({ resource }) => resource),
          sensitivity,
        ),
      );
      return {
        reason: { code: 'VerifyFailed', exit, output: shown, rolledBack: false },
        command: commandText(command),
      };
    }
    return undefined;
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

  async #context(
    files: readonly ManagedFile[],
    { service }: Resource,
    user: string | undefined,
  ): Promise<CheckContext | undefined> {
    if (service === undefined || user === undefined) return undefined;
    const context = await this.#deps.services(service).checkContext?.(user);
    if (context !== undefined && service.cleanupCmd !== undefined)
      for (const file of files) this.#checked.set(file, context);
    return context;
  }

  /** The output of the result isn't redacted. */
  async #run(
    kind: 'check' | 'verify',
    command: CommandSpec,
    timeoutMs: number,
    files: readonly ManagedFile[],
    subject: Omit<CommandSubject, 'dests'>,
  ): Promise<[CommandResult, CommandRecord]> {
    const { runCheck, runVerify, clock, log, sensitivity, reporter, stopping: signal } = this.#deps;
    const resources = files.map(({ resource }) => resource);
    const dests = resources.map(({ dest }) => dest);
    const result = await reporter.track(kind, files, () =>
      runForFiles(
        kind === 'check' ? runCheck : runVerify,
        command,
        { ...subject, dests },
        { timeoutMs, signal },
      ),
    );
    const { ok, exit, durationMs } = result;
    // A staged file no longer exists when somebody reads this.
    const [dest = ''] = dests;
    const shown = substituteDest(command, dest);
    const output = redactOutput(result.output, resources, sensitivity);
    log.debug({ command: shown, outcome: describeExit(exit), ms: durationMs, output }, 'command ran');
    const { revision } = subject;
    return [
      result,
      {
        at: clock.wallMs(),
        ok,
        exit,
        detail: '',
        skipped: undefined,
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
    located ?? lastLines(aboutDestination(result.output, examined)),
    firstPosition(result.output, [examined]),
  );
  // nginx and Apache say this of a directive that belongs into another context.
  const hint = result.output.includes('not allowed here') ? mainFileHint : undefined;
  return { code: 'CheckFailed', exit: result.exit, output, isLocated: output === located, hint };
}

interface VerifyCommand<File> {
  readonly command: CommandSpec;
  readonly files: File[];
  /** That of the first file. */
  readonly resource: Resource;
  /** See `checkUserOf`. */
  readonly user: string | undefined;
  /** It belongs to a `[[group]]`, and gets the paths of all files that were swapped. */
  readonly isOfGroup: boolean;
  timeoutMs: number;
  revision: number;
}

/** The distinct verify commands of files that are swapped together. */
export function verifyCommands<File extends { readonly resource: Resource }>(
  swapped: readonly SwappedFile<File>[],
): Iterable<VerifyCommand<File>> {
  const found = new Map<string, VerifyCommand<File>>();
  for (const { file, resource = file.resource, revision, isChecked } of swapped) {
    const { jointVerifyCmd, verifyCmd, roleVerifyCmd, verifyTimeoutMs, dest, groupName } = resource;
    for (const spec of [isChecked ? undefined : jointVerifyCmd, verifyCmd, roleVerifyCmd]) {
      if (spec === undefined) continue;
      const command = substituteDest(spec, dest);
      const isOfGroup = groupName !== undefined;
      // Like one with {{.dest}}, a command with "$CONFETD_DEST" verifies a single file.
      const isPerFile = !isOfGroup && /CONFETD_(SRC|DEST)/.test(commandText(command));
      const user = checkUserOf(resource, spec);
      const id = JSON.stringify([command, user, isPerFile ? dest : '']);
      const shared = found.get(id) ?? {
        command,
        files: [],
        resource,
        user,
        isOfGroup,
        timeoutMs: 0,
        revision: 0,
      };
      found.set(id, shared);
      shared.files.push(file);
      shared.timeoutMs = Math.max(shared.timeoutMs, verifyTimeoutMs);
      shared.revision = Math.max(shared.revision, revision);
    }
  }
  return found.values();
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
