// Describes predicted files for a client, within the bounds of a response.

import { FINDINGS, type Finding, fails } from '../../grading/index.ts';
import { groupsOf } from '../../lib/index.ts';
import { changedLines } from '../../lib/text/index.ts';
import {
  PreviewedFile_Effect as Effect,
  type FileCheck,
  type PreviewedFile,
  type RenderPreviewResponse,
  FileCheck_Result as Result,
} from '../../proto/generated/render.ts';
import type { DescribedFile } from '../../proto/index.ts';
import { pathsWithin, readSetOf } from '../desired/index.ts';
import { describeReason } from '../model/index.ts';
import { encodeReason, unifiedDiff } from '../status/index.ts';
import type { ForeseenFile } from './foresee.ts';
import { gradeOf } from './problem.ts';
import type { Context } from './request.ts';

/** A check lists more than a preview, since confetctl groups equal files. */
const MAX_FILES = { preview: 50, check: 500 };
const MAX_DIFF_CHARACTERS = 500_000;
const OUTDATED = 'its configuration has an error: see confetctl status';

export interface ListedFile {
  readonly file: PreviewedFile;
  readonly findings: readonly Finding[];
}

/** Returns undefined if there is nothing to say about the file. */
export function describeFile(predicted: ForeseenFile, context: Context): ListedFile | undefined {
  const { after, current, replaced, isChanged, readsChange, reason, hold, skipped, problems } = predicted;
  const { dest, subtrees } = after.resource;
  const { request, daemon } = context;
  const findings = problems.flatMap((problem) => gradeOf(problem, 'check') ?? []);
  const isStopped = problems.some(
    (problem) => problem.reason.code === reason?.code && fails(problem, 'check'),
  );
  const isNoted = readsChange && (reason !== undefined || predicted.warnings.length > 0);
  if (!isChanged && !isStopped && !isNoted && skipped === undefined) return undefined;

  const isOnDisk = after.content ? replaced.content?.equals(after.content) : replaced.content === undefined;
  const written =
    after.content === undefined ? Effect.REMOVED : replaced.content ? Effect.CHANGED : Effect.NEW;
  const stopped = after.failure === undefined ? Effect.BLOCKED : Effect.FAILED;
  const effect = isStopped ? stopped : isChanged && !reason && !isOnDisk ? written : Effect.UNCHANGED;
  const sensitive = !request.reveal && (after.isSensitive || replaced.isSensitive);
  const hasDiff = effect !== Effect.UNCHANGED && effect !== Effect.FAILED && !sensitive;
  const [notes, warnings] = [true, undefined].map((isExpected) =>
    predicted.warnings.filter((one) => one.reason.isExpected === isExpected).map(({ message }) => message),
  );
  // The daemon uses the last valid definition, which conf.d no longer has.
  const ofConfig =
    current && daemon.loader.errors.length > 0
      ? daemon.progress.statuses.ofFile(current).status?.reason
      : undefined;
  const isOutdated = ofConfig?.code === 'ConfigInvalid';
  const isBroken = problems.some((problem) => problem.reason.code === 'ConfigInvalid');
  const check = request.purpose === 'check' ? checkOf(predicted, effect, isOutdated) : undefined;
  const ownWords = problems.find((problem) => problem.quotesNothing && fails(problem, 'check'))?.message;
  const file: DescribedFile = {
    dest,
    subtrees: [...subtrees],
    keys: { read: keysRead(predicted), masked: [...after.masked] },
    effect,
    diff: hasDiff ? unifiedDiff(dest, replaced.content, after.content) : '',
    diffIsPrivate: after.isPrivate || current?.renderer.inputs.isPrivate === true,
    diffIsForeign: replaced.isForeign,
    sensitive,
    overwritesEdit: replaced.hasEdit && effect === written,
    problem: reason ? encodeReason(reason, { dest }) : isBroken ? ofConfig : undefined,
    skipped: skipped && encodeReason(skipped, { dest }),
    warnings: warnings ?? [],
    note: hold ? `it stays as it is for now: ${describeReason(hold, dest)}` : notes?.[0],
    check,
    ...(request.mayRead && ownWords && { ownWords }),
  };
  return { file, findings: check?.detail === OUTDATED ? [...findings, 'unchecked'] : findings };
}

function keysRead({ after: { resource, dependencies }, current }: ForeseenFile): string[] {
  if (dependencies === undefined) return [...resource.subtrees];
  const sets = [
    readSetOf(resource.prefix, dependencies),
    current?.record.value.applied?.readSet ?? [],
  ].flat();
  return pathsWithin(resource.subtrees, sets);
}

function checkOf({ verdict }: ForeseenFile, effect: Effect, isOutdated: boolean): FileCheck {
  const unchecked = (detail: string, unavailable = false) => ({
    result: Result.UNCHECKED,
    detail,
    unavailable,
  });
  if (effect === Effect.FAILED) return unchecked("it can't be rendered");
  if (effect === Effect.BLOCKED) return unchecked('it would be blocked');
  if (verdict === undefined) return unchecked("it wouldn't change");
  const { check, problems } = verdict;
  const failures = problems.filter((problem) => fails(problem, 'check'));
  // A check's output may be redacted, whereas confetd's own words needn't be.
  const failure = failures.find(({ quotesNothing }) => quotesNothing) ?? failures[0];
  if (failure !== undefined) return { result: Result.FAILED, detail: failure.message, unavailable: false };
  if (isOutdated) return unchecked(OUTDATED, true);
  if (check === undefined) return unchecked('it has no check');
  if (check.result === 'unchecked') return unchecked(check.detail, true);
  return {
    result: Result.PASSED,
    detail: problems.map(({ message }) => message).join('\n'),
    unavailable: false,
  };
}

/**
 * The worst files come first, and a long diff is left out instead of its file. If not all files fit, those with equal
 * diffs don't displace a different one.
 */
export function listFiles(
  all: readonly ListedFile[],
  purpose: keyof typeof MAX_FILES,
): Pick<RenderPreviewResponse, 'files' | 'more' | 'moreUnchecked'> {
  const limit = MAX_FILES[purpose];
  const firsts = groupsOf(
    all.length > limit ? all : [],
    ({ file: { diff } }) => diff && changedLines(diff),
  ).map(([first]) => first);
  const sorted = [...new Set([...firsts, ...all])].sort((a, b) => rank(a) - rank(b)).map(({ file }) => file);
  let remainingCharacters = MAX_DIFF_CHARACTERS;
  const files = sorted.slice(0, limit).map((file) => {
    const length = file.diff?.length ?? 0;
    if (length > remainingCharacters) return { ...file, diff: undefined };
    remainingCharacters -= length;
    return file;
  });
  const rest = sorted.slice(limit);
  const moreUnchecked = rest.filter(({ check }) => check?.result === Result.UNCHECKED).length;
  return { files, more: rest.length, moreUnchecked };
}

function rank({ file, findings }: ListedFile): number {
  const ofResult = FINDINGS.length + (file.check?.result === Result.UNCHECKED ? 0 : 1);
  return Math.min(ofResult, ...findings.map((finding) => FINDINGS.indexOf(finding)));
}
