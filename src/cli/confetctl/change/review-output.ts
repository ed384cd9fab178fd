import { unifiedDiff } from '../../../lib/diff/index.ts';
import { REPORTS_PERMISSION, TEMPLATES_DIRECTORY } from '../../../lib/index.ts';
import {
  byteText,
  type Colors,
  changedLines,
  colored,
  DISCARDED_TEXT,
  type GoJson,
  groupEqualFiles,
  notRevealable,
  plural,
  printable,
  printableLine,
  withoutDiffHeader,
} from '../../../lib/text/index.ts';
import {
  PreviewedFile_Effect as Effect,
  type PreviewedFile,
  type RenderPreviewResponse,
  FileCheck_Result as Result,
} from '../../../proto/generated/render.ts';
import { asLines, goQuote } from '../../output/text.ts';
import { excerpts, quotedIfNeeded } from '../../output/value-change.ts';
import { abbreviateList } from '../../progress.ts';
import { enumJson, reasonJson } from '../files/json.ts';
import { shortenPath } from '../files/paths.ts';
import { type IsMasked, MASK } from '../keys/masking.ts';
import type { PlannedKeyChange } from '../keys/plan.ts';
import { unreadText } from '../wait/change.ts';

export type CheckOutcome =
  { readonly type: 'checked'; readonly response: RenderPreviewResponse } | SkippedCheck;

/** `disabled`: the user doesn't want one. */
export interface SkippedCheck {
  readonly type: 'disabled' | 'unavailable';
  readonly reason: string;
}

const OVERWRITES_EDIT = 'warning: the file was edited by hand, and the edit would be overwritten';

const NO_DIFF = '(too large for a diff, or not text)';

/** Such as `prod/nginx.conf.hbs`; undefined if the key isn't a stored template. */
export function templateName(key: Buffer): string | undefined {
  const name = byteText(key);
  return name.startsWith(TEMPLATES_DIRECTORY) ? name.slice(TEMPLATES_DIRECTORY.length) : undefined;
}

/** Formats one printable line for each key, such as `~ /app/port  "80" → "8080"`, and a diff for each template. */
export function changesText(
  changes: readonly PlannedKeyChange[],
  isMasked: IsMasked,
  colors: Colors,
): string {
  const line = ({ key, before, value, lease }: PlannedKeyChange): string => {
    const ofLease =
      before === undefined || lease === undefined || lease === before.lease
        ? ''
        : `, lease ${leaseText(before.lease)} → ${leaseText(lease)}`;
    const values = isMasked(key, before?.value, value)
      ? [MASK]
      : Object.values(excerpts(before?.value, value, goQuote));
    return `${signOf({ key, before, value })} ${quotedIfNeeded(key)}  ${values.filter((text) => text !== undefined).join(' → ')}${ofLease}`;
  };
  const paints = { '+': colors.green, '-': colors.red, '~': colors.yellow };
  return asLines(
    changes.flatMap((change) => {
      const { key, before, value } = change;
      const [name, paint] = [templateName(key), paints[signOf(change)]];
      if (name === undefined) return paint(printable(line(change)));
      const heading = paint(printableLine(`${signOf(change)} template ${name}`));
      if (isMasked(key, before?.value, value)) return `${heading}  ${MASK}`;
      const diff = withoutDiffHeader(unifiedDiff(name, before?.value, value) ?? NO_DIFF);
      return [heading, ...indented(colored(diff, colors))];
    }),
  );
}

function indented(text: string): string[] {
  return text === ''
    ? []
    : text
        .replace(/\n$/, '')
        .split('\n')
        .map((line) => `    ${line}`);
}

function leaseText(id: bigint): string {
  return id === 0n ? 'none' : id.toString(16).padStart(16, '0');
}

export function signOf({ before, value }: PlannedKeyChange): '+' | '-' | '~' {
  return value === undefined ? '-' : before === undefined ? '+' : '~';
}

/** Keys and values are in base64, as in the output of `history`. */
export function changesJson(changes: readonly PlannedKeyChange[], isMasked: IsMasked): GoJson {
  return changes.map(({ key, before, value }) => {
    const template = templateName(key);
    const names = { type: value === undefined ? 'delete' : 'put', key, ...(template && { template }) };
    if (isMasked(key, before?.value, value)) return { ...names, sensitive: true };
    const diff = template && { diff: unifiedDiff(template, before?.value, value) ?? null };
    return { ...names, value, prev_value: before?.value, ...diff };
  });
}

/** In the result, only the colors are control characters. */
export function checkText(outcome: CheckOutcome, colors: Colors): string {
  if (outcome.type !== 'checked') return `\nnothing was checked: ${printable(outcome.reason)}\n`;
  const { files, errors, hooks, unreadKeys, host, mayReveal } = outcome.response;
  const failed = files.flatMap(({ dest, effect, problem }) =>
    problem && effect === Effect.UNCHANGED ? dest : [],
  );
  const unread = unreadKeys.length === 0 ? [] : [unreadText(unreadKeys, `on ${host}`, failed)];
  const hookLines = hooks.map((name) => `hook ${name} would run`);
  const sections = [
    ...groupEqualFiles(files.map(describeFile), ({ effect, difference, remarks }) => [
      effect,
      changedLines(difference),
      remarks,
    ]).map((equal) => fileLines(equal, colors)),
    ...[hookLines, errors, unread, summaryLines(outcome.response)].map((lines) =>
      lines.map((line) => printable(line)),
    ),
  ];
  const text = sections.map((lines) => (lines.length === 0 ? '' : `\n${asLines(lines)}`)).join('');
  return mayReveal ? text : text.replaceAll(DISCARDED_TEXT, () => notRevealable(printableLine(host)));
}

const EFFECTS: Readonly<Record<number, string>> = {
  [Effect.UNCHANGED]: 'would not change',
  [Effect.NEW]: 'would be created',
  [Effect.REMOVED]: 'would be removed',
  [Effect.BLOCKED]: 'would be blocked',
  [Effect.FAILED]: "can't be rendered",
};

const RESULTS: Readonly<Record<number, string>> = {
  [Result.PASSED]: 'check passed',
  [Result.FAILED]: 'check FAILED',
};

/** What is said about a file. `difference` is a diff, or says why there is none. */
interface FileText {
  readonly name: string;
  readonly effect: string;
  readonly difference: string;
  readonly remarks: readonly string[];
}

function describeFile({
  dest,
  effect,
  problem,
  skipped,
  warnings,
  note,
  check,
  diff,
  diffIsPrivate,
  diffIsForeign,
  overwritesEdit,
  sensitive,
}: PreviewedFile): FileText {
  const result = RESULTS[check?.result ?? Result.UNCHECKED] ?? 'not checked';
  const verdict = check?.detail ? `${result}: ${check.detail}` : result;
  const needsNoCheck =
    effect === Effect.UNCHANGED &&
    RESULTS[check?.result ?? Result.UNCHECKED] === undefined &&
    !check?.unavailable;
  const difference = sensitive
    ? '(no diff is shown: the file is sensitive, by its secrets, its setting, its mode, its directory or its backend)'
    : diff === '' && diffIsPrivate && effect !== Effect.FAILED && effect !== Effect.UNCHANGED
      ? `(no diff is shown: that requires root on the host of the file, or a client certificate in a store without users. In a store with users, it is shown to ${diffIsForeign ? 'a user who may read all keys' : REPORTS_PERMISSION})`
      : (diff ?? NO_DIFF);
  const remarks = [
    problem?.message ?? '',
    effect === Effect.FAILED || needsNoCheck ? '' : verdict,
    skipped?.message ?? '',
    ...warnings.map((warning) => `warning: ${warning}`),
    note === undefined ? '' : `note: ${note}`,
    overwritesEdit ? OVERWRITES_EDIT : '',
  ];
  return {
    name: printableLine(shortenPath(dest)),
    effect: EFFECTS[effect] ?? 'would change',
    difference,
    remarks,
  };
}

/** Files of which the same is said share the text of the first. */
function fileLines(equal: readonly [FileText, ...FileText[]], colors: Colors): string[] {
  const [{ name, effect, difference, remarks }] = equal;
  const diff = withoutDiffHeader(difference);
  const details = [
    equal.length === 1 ? '' : `${abbreviateList(equal.map((file) => file.name))} (-w json has each file)`,
    equal.length === 1 || diff === difference ? '' : `the same lines change in each, as in ${name}:`,
    colored(diff, colors),
    ...remarks.map((text) => printable(text)),
  ];
  return [
    `${equal.length === 1 ? name : plural(equal.length, 'file')} ${effect}`,
    ...details.flatMap(indented),
  ];
}

function summaryLines(response: RenderPreviewResponse): string[] {
  const { files, host, more, moreUnchecked, hidden, hiddenFailures, errors } = response;
  if (files.length + more + hidden + hiddenFailures + errors.length === 0)
    return [`nothing was checked: no file on ${host} would change`];
  const count = (result: Result): number => files.filter(({ check }) => check?.result === result).length;
  const unchecked = count(Result.UNCHECKED) + moreUnchecked + hidden;
  const [passed, failed] = [count(Result.PASSED), count(Result.FAILED) + hiddenFailures];
  const counts = [
    passed > 0 && `${passed} passed`,
    failed > 0 && `${failed} failed`,
    more > moreUnchecked && `${more - moreUnchecked} more checked`,
    unchecked > 0 && `${unchecked} not checked`,
  ].filter((text) => text !== false);
  const isAnyChecked = passed + failed + more - moreUnchecked > 0;
  return [
    more > 0 && `${plural(more, 'more file')} would change`,
    hidden > 0 &&
      `${plural(hidden, 'file')} may change whose other keys this user may not read: a resource needs \`keys\` that the user may read`,
    hiddenFailures > 0 &&
      `${plural(hiddenFailures, 'file')} would fail whose other keys this user may not read`,
    isAnyChecked
      ? `checked on ${host}: ${counts.join(', ')}; other hosts were not asked`
      : !files.some(({ skipped, effect }) => skipped || effect === Effect.FAILED) &&
        `nothing was checked: ${host} has run no check on these files`,
  ].filter((text) => text !== false);
}

export function checkJson(outcome: CheckOutcome): GoJson {
  if (outcome.type !== 'checked') return { host: null, skipped: outcome.reason, files: [] };
  const { host, files, hooks, errors, more, moreUnchecked, hidden, hiddenFailures, unreadKeys } =
    outcome.response;
  return {
    host,
    files: files.map(fileJson),
    hooks,
    errors,
    more,
    more_unchecked: moreUnchecked,
    hidden,
    hidden_failures: hiddenFailures,
    unread_keys: unreadKeys,
  };
}

function fileJson({
  dest,
  effect,
  diff,
  sensitive,
  overwritesEdit,
  problem,
  skipped,
  warnings,
  note,
  check,
}: PreviewedFile): GoJson {
  return {
    dest,
    effect: enumJson(Effect, effect),
    diff: diff || null,
    sensitive,
    overwrites_edit: overwritesEdit,
    reason: reasonJson(problem),
    skipped: reasonJson(skipped),
    warnings: note === undefined ? warnings : [...warnings, note],
    result: enumJson(Result, check?.result ?? Result.UNCHECKED),
    detail: check?.detail ?? '',
  };
}
