// Examines one set of proposed files: asks their services, and runs their checks in a sandbox.

import { fails } from '../../grading/index.ts';
import { groupBy } from '../../lib/index.ts';
import { type FileChange, redactQuotes } from '../../services/index.ts';
import { BLIND_CHECK, inRole } from '../confdir/index.ts';
import { isPem } from '../disk/index.ts';
import { causesOf, isEmptyBackend, newWarnings, reasonOfWarning } from '../model/index.ts';
import {
  type CheckRequest,
  checkFiles,
  checkKeyPairs,
  describeCheck,
  type ProposedFile,
  publicDests,
  readOnly,
  redactors,
  type Sandbox,
} from '../preview/index.ts';
import { type CheckResult, distinctWarnings, isDeferrable } from '../reconcile/index.ts';
import { type PredictedProblem, problemFor } from './problem.ts';
import type { Context } from './request.ts';

/** What the check of a file and its service say about it. */
export interface Verdict {
  /** Undefined if no command has run for it. */
  readonly check: CheckResult | undefined;
  readonly problems: readonly PredictedProblem[];
}

const UNNAMED_BACKEND = 'an upstream or backend is in use, and has no server left';
const SYNC_ONLY = { result: 'unchecked', why: 'skipped', detail: '--sync-only runs no commands' } as const;

export function hasFailed(verdict: Verdict | undefined): boolean {
  return verdict?.problems.some((problem) => fails(problem, 'check')) === true;
}

/**
 * Returns a verdict for each file. `proposal.previous` are the files on disk. A wait does without the commands
 * that `timeLimit` cuts short.
 */
export async function examine(
  proposal: CheckRequest,
  sandbox: Sandbox,
  context: Context,
  timeLimit: AbortSignal,
): Promise<Map<string, Verdict>> {
  const { daemon, request } = context;
  const { syncOnly } = daemon.options;
  const { found, withoutCheck } = await askServices(syncOnly ? [] : proposal.files, proposal, context);
  const isForWait = request.purpose === 'wait';
  const isChecked = (file: ProposedFile): boolean => !(isForWait && withoutCheck.has(file));
  const deps = { ...daemon, files: readOnly(daemon.files) };
  let checks: ReadonlyMap<string, CheckResult> = new Map();
  if (!syncOnly && !request.runsNoCommands && !request.allowsInvalid) {
    // Telling new warnings from old ones takes a second run.
    const ignoresWarnings = isForWait && !request.strict;
    const ran = await checkFiles(
      { ...deps, sandbox },
      { ...proposal, isChecked, ignoresWarnings },
      timeLimit,
    );
    if (!isForWait) checks = new Map([...ran, ...(await checkKeyPairs(deps, proposal))]);
    else if (!timeLimit.aborted) checks = ran;
  }
  return new Map(
    proposal.files.map((file) => {
      const { dest, checkCmd, verifyCmd } = file.resource;
      const check = syncOnly && (checkCmd ?? verifyCmd) !== undefined ? SYNC_ONLY : checks.get(dest);
      const isOfCertificate = isPem(file.content);
      const problems = [...problemsOf(check, file), ...(found.get(dest) ?? [])];
      return [dest, { check, problems: problems.map((problem) => ({ ...problem, isOfCertificate })) }];
    }),
  );
}

function problemsOf(check: CheckResult | undefined, { resource }: ProposedFile): readonly PredictedProblem[] {
  if (check === undefined) return [];
  if (check.result !== 'passed') {
    const reason = check.result === 'failed' ? check.reason : { code: 'CheckSkipped' };
    return [{ reason, message: describeCheck(check) }];
  }
  const blind = { reason: { code: 'CheckBlind' }, message: BLIND_CHECK, isOld: true };
  return [
    ...(check.warnings === undefined
      ? []
      : [{ reason: { code: 'ServiceWarning' }, message: check.warnings }]),
    ...(resource.blindCheckCmd === undefined ? [] : [blind]),
  ];
}

/**
 * What confetd itself knows about the services: why a running one would reject a file, and its driver's new warnings,
 * such as for the loss of a backend's last server. The daemon would apply the files `withoutCheck` unchecked.
 */
async function askServices(
  checked: readonly ProposedFile[],
  proposal: CheckRequest,
  { daemon, request }: Context,
) {
  const { previous, secret, redact } = proposal;
  const contents = new Map(previous.map(({ resource, content }) => [resource.dest, content]));
  const redactorOf = redactors(proposal);
  const found = new Map<string, PredictedProblem[]>();
  const withoutCheck = new Set<ProposedFile>();
  for (const own of groupBy(checked, ({ resource }) => resource.service?.id).values()) {
    const spec = own[0]?.resource.service;
    const inspector = spec && daemon.services(spec).configuration;
    if (spec === undefined || inspector === undefined) continue;
    const changes = own.map(({ resource, content: after }): FileChange => {
      const before = contents.get(resource.dest);
      const { dest, role, allowsRestart } = inRole(resource, [after, before]);
      return { dest, role, allowsRestart, before, after, isNew: before === undefined };
    });
    const { rejections, warnings, needsNoCheck } = await inspector.predict(changes);
    if (needsNoCheck)
      for (const file of own)
        if (
          isDeferrable(file.resource, file.resource.combinedVerifyCmd) &&
          !file.resource.ownCommands?.length
        )
          withoutCheck.add(file);

    const changed = own.map((file) => ({ ...file, dest: file.resource.dest }));
    const all = warnings ?? (await inspector.findEmptyBackends?.(changes)) ?? [];
    for (const warning of newWarnings(distinctWarnings(all.filter(({ isOwn }) => isOwn)), undefined, changed))
      for (const file of causesOf(warning, changed)) {
        const text = redactorOf([file])(warning.text);
        const problem = problemFor(
          reasonOfWarning({ id: warning.id, text, revision: 0, source: 'analysis' }, spec.name),
          file.dest,
        );
        const message = file.isSensitive && !request.reveal ? UNNAMED_BACKEND : warning.text;
        if (!isEmptyBackend(warning)) found.getOrInsert(file.dest, []).push(problem);
        else if (!file.resource.mayBeEmpty)
          found.getOrInsert(file.dest, []).push({ ...problem, message, quotesNothing: true });
      }
    const hasSecrets = secret.some(({ service }) => service?.id === spec.id);
    const shown = rejections.size === 0 ? undefined : publicDests(proposal);
    for (const [dest, conflict] of rejections) {
      const detail = redactQuotes(conflict, (quote, source = '') =>
        hasSecrets && !shown?.has(source) ? redact(quote) : quote,
      );
      found
        .getOrInsert(dest, [])
        .push(problemFor({ code: 'ServiceConflict', service: spec.name, detail }, dest));
    }
  }
  return { found, withoutCheck };
}
