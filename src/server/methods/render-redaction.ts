// Removes from the renderer's responses what `maySee` denies to their caller.

import { caveatOf, isWarning, problemsOfStatus, sortedBySeverity } from '../../grading/index.ts';
import { REPORTS_PERMISSION, TEMPLATES_DIRECTORY } from '../../lib/index.ts';
import {
  type CommandStatus,
  FileText,
  FileText_Omission,
  type HookStatus,
  type Problem,
  Reason_Quotes as Quotes,
  Reason,
  type RenderPreviewResponse,
  type RenderReconcile,
  type RenderStatusResponse,
  type RenderWaitResponse,
  type RenderWhyResponse,
  type ResourceStatus,
  type ServiceStatus,
  ServiceStatus_Result,
  type Status,
} from '../../proto/generated/render.ts';
import { type DescribedFile, isHalt } from '../../proto/index.ts';
import { type ContentOrigin, maySee, REPORTS, type Viewer, WHOLE_HOST } from '../authorization/visibility.ts';
import type { Explanation, FileOrigins } from './render-control.ts';

// A reason may quote keys, files and the output of commands in any of its fields. So for a caller who may not see those,
// it is replaced as a whole, and a field or a code that is added later is hidden too.

const PRIVATE =
  '[redacted: the file may contain secrets of its host, so only root on that host, or a user, sees the reason]';
const PRIVATE_OUTPUT =
  '[redacted: it may contain secrets of its host, so only root on that host, or a user, sees the output]';
const SHARED =
  '[redacted, because it may quote a file that is hidden from this user: ask a user who may read all keys]';
const NEEDS_REPORTS = `[redacted: it is shown only to ${REPORTS_PERMISSION}]`;
const HIDDEN_LIST = 'a list is stale, at a prefix that this user may not read';
const HIDDEN_ITEM_ERROR = 'the items of a for_each would have an error, which this user may not see';
/** Permission for a file's keys covers only what was made from them, not whatever else is found at its path. */
const FOREIGN: ContentOrigin = { ...WHOLE_HOST, isPrivate: true };

/** What replaces a text: `note`, unless the viewer is a user who may see no quotes at all. */
function noteFor(viewer: Viewer, note: string): string {
  return viewer.isUser && !viewer.mayRead(REPORTS) ? NEEDS_REPORTS : note;
}

/** What health checks and metrics, which need no user, may know of a file or a hook: its state and the codes. */
export function redactStatus(status: Status, message: string): Status {
  return mapReasons(status, (reason) =>
    reason.quotes === Quotes.NOTHING
      ? reason
      : Reason.fromPartial({ code: reason.code, message, isOptional: reason.isOptional }),
  );
}

function mapReasons(status: Status, map: (reason: Reason) => Reason): Status {
  return { ...status, reason: status.reason && map(status.reason), warnings: status.warnings.map(map) };
}

/** Redacts the texts about the daemon's files for one caller. */
export class Redactor {
  readonly #viewer: Viewer;
  readonly #origins: FileOrigins;
  /** By the name of a group, whether the caller may see quotes of all its files. */
  readonly #quotableGroups: ReadonlyMap<string, boolean>;

  constructor(viewer: Viewer, origins: FileOrigins) {
    this.#viewer = viewer;
    this.#origins = origins;
    this.#quotableGroups = new Map(
      [...origins.groups].map(([name, members]) => [
        name,
        members.every((subtrees) => maySee(viewer, 'quote', { subtrees })),
      ]),
    );
  }

  status(status: RenderStatusResponse): RenderStatusResponse {
    const visible = this.#visibleStatus(status);
    const ofDaemon = status.problems.flatMap(({ subject, reason }) => {
      if (subject !== '' || reason === undefined) return [];
      if (this.#shows(WHOLE_HOST)) return reason;
      // Every file depends on the source, so everybody learns that it is lost.
      if (reason.code !== 'SourceLost') return [];
      return visible.sourceError === status.sourceError ? reason : { ...reason, message: reason.summary };
    });
    return { ...visible, problems: problemsOfStatus(visible, ofDaemon) };
  }

  #visibleStatus(status: RenderStatusResponse): RenderStatusResponse {
    const resources = status.resources.filter((file) => this.#shows(file)).map((file) => this.#file(file));
    const hooks = status.hooks.filter((hook) => this.#shows(hook)).map((hook) => this.#hook(hook));
    const visible = {
      ...status,
      resources,
      hidden: status.resources.length - resources.length,
      declared: status.declared.filter((resource) => this.#shows(resource)),
      hooks,
      hiddenHooks: status.hooks.length - hooks.length,
      staleLists: status.staleLists.map((list) =>
        this.#showsPrefix(list.prefix) ? list : { ...list, prefix: '', reason: hideList(list.reason) },
      ),
      halts: status.halts.flatMap((halt) => this.#halt(halt) ?? []),
      skippedKeys: status.skippedKeys.filter((key) => this.#showsPrefix(key)),
    };
    if (this.#shows(WHOLE_HOST)) return visible;
    // The error may name this daemon's user and its key range.
    const showsSourceError = status.sourceError === '' || this.#viewer.isUser;
    const sourceError = showsSourceError ? status.sourceError : 'this user may not see the reason';
    return {
      ...visible,
      sourceError,
      configErrors: [],
      configFiles: undefined,
      warnings: [],
    };
  }

  /** The writer of a key learns which hidden files and hooks have failed or aren't confirmed, but not why. The verdict stays. */
  wait(
    result: RenderWaitResponse,
    hooks: RenderStatusResponse['hooks'],
    includesEarlier = false,
  ): RenderWaitResponse {
    const hookNamed = (dest: string) => hooks.find(({ name }) => name === dest);
    const isShown = (dest: string): boolean => this.#shows(hookNamed(dest) ?? this.#originOf(dest));
    const redact = (problem: Problem): Problem => {
      const { subject, reason } = problem;
      return subject === '' || hookNamed(subject)
        ? problem
        : { ...problem, reason: reason && this.#reason(reason, subject) };
    };
    const redactNote = (note: Problem) => {
      const { subject: dest, reason } = note;
      const staleList = dest === '' && isWarning(note) && reason?.item;
      if (staleList) return this.#showsPrefix(staleList) ? note : { ...note, reason: hideList(reason) };
      if (dest === '' && reason && isHalt(reason)) {
        const halt = this.#halt(reason);
        return halt ? { ...note, reason: halt } : [];
      }
      return isShown(dest) ? redact(note) : hideNote(note);
    };
    const shown = result.problems.filter((one) => isShown(one.subject)).map(redact);
    // One entry stands for all hidden errors of a file, or of the configuration.
    const hidden = new Map(
      result.problems.filter((one) => !isShown(one.subject)).map((one) => [one.subject, hideProblem(one)]),
    ).values();
    return {
      ...result,
      // A file without a latency wasn't written for the caller's revision, so it is listed only if the caller may see it.
      files: result.files.filter((file) => file.latencyMs !== undefined || isShown(file.dest)),
      problems: sortedBySeverity(includesEarlier ? [...hidden, ...shown] : [...shown, ...hidden]),
      notices: result.notices.flatMap(redactNote),
      moreNotices: this.#shows(WHOLE_HOST) ? result.moreNotices : 0,
    };
  }

  why({ diffIsForeign = false, ...explanation }: Explanation): RenderWhyResponse {
    const { status, subtrees, diffIsPrivate, content, caused, reconciles, verify, renderProblem } =
      explanation;
    const dest = status?.dest ?? '';
    const redact = (reconcile: RenderReconcile): RenderReconcile => ({
      ...reconcile,
      problem: reconcile.problem && this.#reason(reconcile.problem, dest),
    });
    const showsText = maySee(this.#viewer, 'text', { subtrees, isPrivate: content?.isPrivate === true });
    const diffOrigin = diffIsForeign ? FOREIGN : { subtrees, isPrivate: diffIsPrivate };
    return {
      ...redactDiff(this.#viewer, explanation, diffOrigin),
      // The same callers see these lines in the diff of a check. Those of a sensitive file are already left out.
      edit:
        explanation.edit &&
        (maySee({ ...this.#viewer, asksForSecrets: true }, 'text', FOREIGN) ? explanation.edit : ''),
      status: status && this.#file(status),
      caused: caused && redact(caused),
      reconciles: reconciles.map(redact),
      renderProblem: renderProblem && this.#reason(renderProblem, dest),
      verify: redactCommand(verify, this.#outputNote(dest)),
      content:
        content && !showsText
          ? FileText.fromPartial({ path: dest, omitted: FileText_Omission.PRIVATE })
          : content,
      templates: maySee(this.#viewer, 'text', { subtrees }) ? explanation.templates : [],
    };
  }

  #shows(origin: ContentOrigin): boolean {
    return maySee(this.#viewer, 'status', origin);
  }

  #showsPrefix(prefix: string): boolean {
    return this.#shows({ subtrees: [prefix.replace(/\/$/, '')] });
  }

  /** Nothing is known about a file that has just been removed. */
  #originOf(dest: string): ContentOrigin & { readonly groups: readonly string[] } {
    return this.#origins.files.get(dest) ?? { ...WHOLE_HOST, isPrivate: true, groups: [] };
  }

  /** What replaces a text that may quote this file; undefined if the text is shown. */
  #quoteNote(dest: string): string | undefined {
    if (maySee(this.#viewer, 'quote', this.#originOf(dest))) return undefined;
    return noteFor(this.#viewer, this.#viewer.isUser ? SHARED : PRIVATE);
  }

  /** The same for what commands and services say, which may also quote the other files that they read. */
  #outputNote(dest: string): string | undefined {
    const isShared = this.#originOf(dest).groups.some((name) => this.#quotableGroups.get(name) === false);
    return isShared ? noteFor(this.#viewer, SHARED) : this.#quoteNote(dest);
  }

  /** The rollback of a deployment also names the keys of other files. */
  #showsStep({ operands }: Reason['steps'][number]): boolean {
    const keys = operands.filter((key) => !key.startsWith(TEMPLATES_DIRECTORY));
    return keys.length === operands.length || keys.every((key) => this.#showsPrefix(key));
  }

  #reason(whole: Reason, dest: string): Reason {
    const reason = { ...whole, steps: whole.steps.filter((step) => this.#showsStep(step)) };
    const { code, summary, steps, caveat, quotes, by, rolledBack, service, rollout, host, since } = reason;
    if (quotes === Quotes.NOTHING || quotes === Quotes.NAMES) return reason;
    const note =
      quotes === Quotes.OWN_FILE
        ? this.#quoteNote(dest)
        : (this.#outputNote(dest) ?? (by === '' ? undefined : this.#outputNote(by)));
    if (note === undefined) return reason;
    const message = `${summary}${rolledBack ? ', and the file was rolled back' : ''}: ${note}`;
    // Steps name no values, but those that come from another file or host may name keys and files that are hidden.
    const ownSteps = by === '' && host === '' ? steps : [];
    return Reason.fromPartial({
      code,
      message,
      summary,
      steps: ownSteps,
      severity: reason.severity,
      isError: reason.isError,
      caveat,
      rolledBack,
      usesLastValid: reason.usesLastValid,
      service,
      rollout,
      host,
      since,
    });
  }

  /** A caller sees of a halt what the files that it may block would show; undefined if all of them are hidden. */
  #halt(halt: Reason): Reason | undefined {
    const dests = [...this.#origins.files].flatMap(([dest, { rollout }]) =>
      rollout === halt.rollout ? dest : [],
    );
    if (!(dests.length === 0 ? [''] : dests).some((dest) => this.#shows(this.#originOf(dest))))
      return undefined;
    return this.#reason(halt, dests.find((dest) => this.#outputNote(dest) !== undefined) ?? dests[0] ?? '');
  }

  /** A command may print anything of its host. */
  #hook(hook: HookStatus): HookStatus {
    const isShown = maySee(this.#viewer, 'message', { subtrees: hook.subtrees, isPrivate: true });
    return isShown || hook.lastOutput === '' ? hook : { ...hook, lastOutput: PRIVATE_OUTPUT };
  }

  #file(file: ResourceStatus): ResourceStatus {
    const { dest, status, check, reload, service } = file;
    const note = this.#outputNote(dest);
    return {
      ...file,
      status: status && mapReasons(status, (reason) => this.#reason(reason, dest)),
      check: redactCommand(check, note),
      reload: redactCommand(reload, note),
      service: redactService(service, note),
    };
  }
}

/** Afterwards, `diffIsPrivate` says whether there is a diff that the viewer doesn't get. */
function redactDiff<File extends { readonly diff?: string | undefined; readonly diffIsPrivate: boolean }>(
  viewer: Viewer,
  file: File,
  origin: ContentOrigin,
): File {
  return file.diff === '' || maySee(viewer, 'text', origin)
    ? { ...file, diffIsPrivate: false }
    : { ...file, diff: '', diffIsPrivate: true };
}

function hideProblem(problem: Problem): Problem {
  return {
    ...problem,
    reason: Reason.fromPartial({
      message: `${problem.subject === '' ? 'conf.d or a template has' : 'there is'} an error, which this user may not see`,
    }),
  };
}

function hideList(reason: Reason | undefined): Reason {
  const { code, severity, isError } = reason ?? Reason.fromPartial({});
  return Reason.fromPartial({ code, severity, isError, message: HIDDEN_LIST });
}

/** Keeps only the code of a warning that puts the change in doubt. */
function hideNote({ subject, state, reason }: Problem): readonly Problem[] {
  if (reason === undefined || caveatOf(reason) === undefined) return [];
  const { code, summary, caveat } = reason;
  return [
    { subject, state, more: 0, reason: Reason.fromPartial({ code, summary, caveat, message: summary }) },
  ];
}

/** Without an exit status, the outcome is the reason that a service has given. */
function redactCommand(command: CommandStatus | undefined, note: string | undefined) {
  return command === undefined || note === undefined || command.exit !== undefined
    ? command
    : { ...command, outcome: command.outcome && note };
}

function redactService(service: ServiceStatus | undefined, note: string | undefined): typeof service {
  if (service === undefined || note === undefined) return service;
  const { name, at, revision, result, restored } = service;
  return {
    name,
    at,
    revision,
    result,
    // A note in place of the reason would make a success look like a hidden error.
    reason: result === ServiceStatus_Result.ACTIVE ? '' : note,
    output: '',
    steps: [],
    restored: redactService(restored, note),
  };
}

/**
 * For Preview and Check. The renderer has already redacted the output of checks that may quote a hidden file, by
 * `PredictionRequest.mayRead`.
 */
export function redactPreview(viewer: Viewer, preview: RenderPreviewResponse): RenderPreviewResponse {
  const note = noteFor(viewer, PRIVATE);
  const files = preview.files
    .filter((file) => maySee(viewer, 'status', file))
    .map(({ ownWords, ...file }: DescribedFile) => {
      const origin = { subtrees: file.subtrees, isPrivate: file.diffIsPrivate };
      const shown = redactDiff(viewer, file, file.diffIsForeign ? FOREIGN : origin);
      if (maySee(viewer, 'quote', origin)) return shown;
      // The refusal of a wait has the same words.
      const why = (maySee(viewer, 'message', origin) && ownWords) || note;
      return {
        ...shown,
        problem: file.problem && Reason.fromPartial({ message: why }),
        skipped:
          file.skipped &&
          Reason.fromPartial({
            code: file.skipped.code,
            message: `${file.skipped.summary}: ${note}`,
          }),
        warnings: file.warnings.map(() => note),
        note: file.note && note,
        check: file.check && { ...file.check, detail: file.check.detail && why },
      };
    });
  const showsErrors = preview.errors.length === 0 || maySee(viewer, 'quote', WHOLE_HOST);
  return { ...preview, files, errors: showsErrors ? preview.errors : [HIDDEN_ITEM_ERROR] };
}
