// Renders one file with a change, and finds out which of its problems the change would cause.

import { inSubtree } from '../../backends/index.ts';
import { fails } from '../../grading/index.ts';
import { templateId } from '../confdir/index.ts';
import {
  findOwnRefusal,
  isInReadSet,
  itemKeyOf,
  type KeySnapshot,
  readSetOf,
  scan,
  skippedOfChange,
} from '../desired/index.ts';
import { sha256 } from '../disk/index.ts';
import type { Reason, Warning } from '../model/index.ts';
import { type DryRun, type PreviewFile, problemOf } from '../preview/index.ts';
import type { ConcernedFile } from './concerned.ts';
import { type PredictedProblem, problemFor } from './problem.ts';
import { describeReplaced, type ReplacedFile } from './replaced-file.ts';
import type { Context } from './request.ts';

/** The keys without and with a change, and what renders files with them. */
export interface Scenario {
  readonly run: DryRun;
  readonly before: KeySnapshot;
  readonly after: KeySnapshot;
}

export interface PredictedFile extends ConcernedFile {
  readonly after: PreviewFile;
  /** Renders the file without the change, unless it is new. */
  readonly before: () => Promise<PreviewFile | undefined>;
  /** Whether the daemon would try to replace or remove the file because of the change. */
  readonly isChanged: boolean;
  /** The file reads a key of the change, or has one in its version on disk. */
  readonly readsChange: boolean;
  readonly replaced: ReplacedFile;
  /** Why it would keep its old version. */
  readonly reason: Reason | undefined;
  /** A pause or a block that has nothing to do with its keys. */
  readonly hold: Reason | undefined;
  /** The values of the change that it would leave out. */
  readonly skipped: Warning | undefined;
  readonly warnings: readonly PredictedProblem[];
  /** All of these, for the table. */
  readonly problems: readonly PredictedProblem[];
}

const LAST_VALID =
  'the template on disk has an error (see confetctl status), so its last valid version was used: ';

/** Returns undefined for a slow file that is only suspected of reading the change. */
export async function predictFile(
  concerned: ConcernedFile,
  { run, ...keys }: Scenario,
  { daemon, request, signal }: Context,
): Promise<PredictedFile | undefined> {
  const { definition, current, names } = concerned;
  const { resource } = definition;
  const { dest } = resource;
  const block = current?.guard.checkSource(current.record.value, keys.before.keys);
  const state = { current, ignoresRecord: block !== undefined };
  let rendered: Promise<PreviewFile> | undefined;
  const before = async () => {
    if (current === undefined) return undefined;
    const earlier = resource.absent ? current.definition : definition;
    rendered ??= run.predict(earlier, keys.before, { ...state, hasKeyChange: false });
    return await rendered;
  };
  // After a timeout, a wait has nothing to refuse the change for that would be worth another one.
  const isRerun = names.length > 0 && !(request.purpose === 'wait' && current?.renderer.hasTimedOut);
  let isPostponed = false;
  const mayWait = (): boolean => {
    isPostponed = current !== undefined && !names.some((name) => current.isKnownToRead(name));
    return !isPostponed;
  };
  const [after] = await Promise.all([
    run.predict(definition, keys.after, { ...state, hasKeyChange: isRerun, mayWait }),
    current && scan([current], daemon),
  ]);
  signal.throwIfAborted();
  if (isPostponed) return undefined;

  // What the daemon has found for the present keys saves their render, unless the change causes a problem.
  const isSettled = current?.finished !== undefined && !current.isDirty && current.reason === undefined;
  const old = isSettled && problemOf(after) === undefined ? undefined : await before();
  const oldDigest =
    old === undefined ? current?.record.value.applied?.sha256 : old.content && sha256(old.content);
  const replaced = describeReplaced(after, oldDigest, current);
  const differs = after.failure === undefined && sha256(after.content) !== oldDigest;
  // The daemon repairs each file that it renders again, even if the result is the same.
  const isRepaired = replaced.hasEdit && resource.onDrift === 'repair';

  const written = names.filter((name) => keys.after.keys.get(name) !== undefined);
  const isBroken = daemon.loader.errors.some(({ templates }) => templates?.has(templateId(resource)));
  const isSensitive = after.isSensitive && request.reveal !== true;
  const { reason, ofReason } = judgeReason(after, old, written, isSensitive);
  const skipped = skippedOfChange(after.skipped, written);
  const invalid = skipped || after.failure ? findInvalid(after, written, keys.after) : [];
  const ofRender = [
    ...invalid,
    ...(invalid.length === 0 && skipped ? [problemFor(skipped, dest)] : []),
    ...ofReason,
  ];
  const warnings = findWarnings(after, concerned, written);
  const hold = block ?? daemon.pauses.reason(dest);
  const others: PredictedProblem[] = [
    ...(hold ? [problemFor(hold, dest, true)] : []),
    ...(isBroken ? [{ reason: { code: 'ConfigInvalid' }, message: LAST_VALID, isOld: true }] : []),
    ...(replaced.hasEdit && (differs || isRepaired)
      ? [{ reason: { code: 'EditOverwritten' }, message: OVERWRITES_EDIT, quotesNothing: true }]
      : []),
  ];
  return {
    ...concerned,
    after,
    before,
    isChanged: resource.absent ? replaced.content !== undefined : differs || isRepaired,
    readsChange: names.some((name) => reads(after, old, concerned, name)),
    replaced,
    reason,
    hold,
    skipped,
    warnings,
    problems: [
      ...ofRender.map((one) => (isBroken ? { ...one, message: LAST_VALID + one.message } : one)),
      ...warnings,
      ...others,
    ],
  };
}

const OVERWRITES_EDIT = 'the file was edited by hand, and the edit would be overwritten';

/** A failure is old if the file can't be written without the change either, so that a repair can take several steps. */
function judgeReason(
  after: PreviewFile,
  old: PreviewFile | undefined,
  written: readonly string[],
  isSensitive: boolean,
): { readonly reason: Reason | undefined; readonly ofReason: readonly PredictedProblem[] } {
  const { trial, resource } = after;
  const reason = problemOf(after);
  if (reason === undefined) return { reason, ofReason: [] };
  if (reason.code === 'TemplateFailed' && trial.refused.length > 0) {
    // The file's own error is about its first refused value, which may be somebody else's.
    const detail = findOwnRefusal(old?.trial, trial, written, isSensitive);
    if (detail !== undefined) {
      const key = written.find((name) => written.length === 1 || detail.includes(name)) ?? '';
      return {
        reason: { ...reason, detail },
        ofReason: [{ reason, message: detail, key, quotesNothing: true }],
      };
    }
    if (old?.content === undefined) return { reason, ofReason: [] };
  }
  // The keys of a new item may arrive one by one.
  const isIncomplete = trial.lacksKey || reason.code === 'TooFewKeys' || 'isLoadError' in reason;
  const isOld = old === undefined ? isIncomplete : problemOf(old) !== undefined;
  return { reason, ofReason: [problemFor(reason, resource.dest, isOld)] };
}

/** The values that the template's validations reject, even if it fails before it reaches them. */
function findInvalid(
  { trial, failure }: PreviewFile,
  written: readonly string[],
  { keys }: KeySnapshot,
): readonly PredictedProblem[] {
  const reason = { code: failure === undefined ? 'KeysSkipped' : 'TemplateFailed' };
  return written.flatMap((key) => {
    const results = trial.lookups.flatMap((lookups) => lookups.validate(key, keys.get(key)?.value ?? ''));
    const [message] = results;
    return message === undefined || results.includes(undefined)
      ? []
      : { reason, message, key, quotesNothing: true };
  });
}

/** The warnings of the render, without those about other keys' values. */
function findWarnings(
  { warnings, hasPrivateInput }: PreviewFile,
  { current }: ConcernedFile,
  written: readonly string[],
): readonly PredictedProblem[] {
  return warnings.flatMap(({ message: general, messageFor, ...reason }) => {
    const message = messageFor === undefined ? general : messageFor(written);
    const isOld = messageFor === undefined && current?.warnings.some(({ code }) => code === reason.code);
    // The daemon writes such a file even with --strict, so the warning is no reason to refuse the change.
    if (reason.code === 'SecretReadable' && hasPrivateInput)
      return { reason: { ...reason, isExpected: true }, message: general };
    const counts = reason.isExpected === true || fails({ reason }, 'check', { strict: true });
    return message === undefined || reason.code === 'KeysSkipped' || !counts
      ? []
      : { reason, message, isOld };
  });
}

function reads(
  after: PreviewFile,
  old: PreviewFile | undefined,
  { current }: ConcernedFile,
  name: string,
): boolean {
  const item = itemKeyOf(after.resource);
  if (current === undefined || current.reads.mayRead(name) || (item && inSubtree(item, name))) return true;
  // The read set lacks keys that only show that a directory exists, but may be coarser than the lookups.
  return [after, old ?? after].some(
    ({ dependencies, resource }) =>
      dependencies?.isAffectedBy(name) === true &&
      isInReadSet(readSetOf(resource.prefix, dependencies), name),
  );
}
