// Fills in what src/grading/table.ts decides: in docs/reference/states.md each reason's severity and kind, what the kinds
// fail, and the exceptions; in waits.md the outcomes of a change. The descriptions are written in the pages themselves.

import { isDeepStrictEqual } from 'node:util';
import {
  FINDINGS,
  fails,
  type Graded,
  gradesOf,
  QUESTIONS,
  type Question,
  TABLE,
} from '../../src/grading/index.ts';
import { type Cell, type Code, EXCEPTIONS } from '../../src/grading/table.ts';
import { REASONS } from '../../src/render/model/index.ts';

const CODES = Object.keys(TABLE);
const BEGIN = '<!-- Generated from src/grading/table.ts by `npm run docs`. -->';
const END = '<!-- End of the generated part. -->';

const QUESTION_NAMES: Readonly<Record<Question, string>> = {
  status: '`status`',
  ready: 'readiness',
  wait: '`wait`',
  change: '`--wait`',
  check: '`--check`',
  drain: '`wait --drain`',
  once: 'one-shots',
};
const CELL_NAMES: Readonly<Record<Cell, string>> = { fails: 'fails', strict: 'strict', no: '–' };

/** The names of the common rows of the table, each with a reason that has this row. */
const KINDS: readonly (readonly [string, Code])[] = [
  ['error', 'CheckFailed'],
  ['delay', 'Applying'],
  ['doubt', 'Unverified'],
  ['hook error', 'HookFailed'],
  ['hook delay', 'HookRunning'],
  ['health', 'NoLeader'],
  ['hint', 'KeysDeleted'],
  ['information', 'HostWarning'],
];
const SPECIAL = '[special](#what-a-reason-fails)';

const EFFECTS: readonly (readonly [Cell, string])[] = [
  ['fails', 'fails'],
  ['strict', 'only with `--strict`, fails'],
  ['no', "doesn't fail"],
];

type Example = Graded & { readonly reason: NonNullable<Graded['reason']> };

/** The usual form of a reason, to which no exception applies. */
function usual(code: string, fields: Partial<Example['reason']> = {}): Example {
  return { subject: '/file', reason: { code, program: 'nginx', isList: true, ...fields } };
}

/** An example of each exception of the table, with the words for it. */
const VARIANTS: readonly (readonly [string, Example])[] = [
  ['`WriteFailed` or `StateFailed` on a full disk', usual('WriteFailed', { errno: 'ENOSPC' })],
  ['`ServiceRejected`, if a rollback has repaired it', usual('ServiceRejected', { rolledBack: true })],
  ['`BackendDown`, if a change has caused it', usual('BackendDown', { isError: true })],
  ['`TemplateMistake`, if it is only a note', usual('TemplateMistake', { isExpected: true })],
  ['`CheckSkipped` because of `--sync-only`', usual('CheckSkipped', { program: undefined })],
  ['`KeysDeleted` for a single setting', usual('KeysDeleted', { isList: false })],
  ['`ConfigIgnored` for conf.d as a whole', { ...usual('ConfigIgnored'), subject: '' }],
  ['`RolloutHalted`, while no file is waiting', { ...usual('RolloutHalted'), subject: '' }],
  [
    '`MemberDown`, `MemberNotStarted` and `BackupFailed`, with `status --local`',
    { ...usual('BackupFailed'), isLocal: true },
  ],
  [
    'a problem of the cluster that only other members than the asked one report',
    { ...usual('NoLeader'), isSecondHand: true },
  ],
  ['`Paused`, while it keeps no change from the file or hook', { ...usual('Paused'), isPauseIdle: true }],
  ['`HookGap`, if the hook is told of the gap', usual('HookGap', { isDelivered: true })],
  ['`Debouncing` of a hook', { ...usual('Debouncing'), isOfHook: true }],
  ['any reason of a hook with `optional = true`', usual('Modified', { isOptional: true })],
  ['`HookWaiting` of such a hook', usual('HookWaiting', { isOptional: true })],
  ['`NotRunning`, if a one-shot starts a command', { ...usual('NotRunning'), startsCommand: true }],
  [
    '`ServiceCrashed`, if a one-shot starts a command or has changed none of its files',
    { ...usual('ServiceCrashed'), startsCommand: true },
  ],
  [
    'a file that is kept until its service runs, if a one-shot starts a command',
    { ...usual('ServiceConflict'), startsCommand: true, awaitsStart: true },
  ],
  [
    '`NotIncluded`, if none of the files that a one-shot has written is loaded',
    { ...usual('NotIncluded'), isAllExcluded: true },
  ],
  [
    "`LastServerRemoved`, if a one-shot hasn't changed the file",
    { ...usual('LastServerRemoved'), isWritten: false },
  ],
  [
    'a file that a one-shot has rendered from the last good revision of its rollout',
    { ...usual('RolloutHalted'), hasGoodRevision: true },
  ],
  [
    'only for the refusal before a write: a failure that the file also has without the change',
    { ...usual('CheckFailed'), isOld: true },
  ],
  [
    'only for the refusal before a write: a block that only an operator can end',
    { ...usual('KeysMissing'), isOld: true },
  ],
  [
    'only for the refusal before a write: a failed check of a certificate or key',
    { ...usual('CheckFailed'), isOfCertificate: true },
  ],
  [
    'only for the refusal before a write: `KeyUnusable`, `CertificateInvalid` and `ServedNameLost`',
    { ...usual('KeyUnusable'), isPredicted: true },
  ],
];

const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

function severityOf(example: Example): string {
  const { gauge } = gradesOf(example);
  return gauge === 'no' ? '–' : gauge;
}

const namesOf = (questions: readonly Question[]): string =>
  questions.map((question) => QUESTION_NAMES[question]).join(', ');

/** What the usual form of a reason fails: a cell for each question. */
function cellsOf(code: string): readonly string[] {
  const grades = gradesOf(usual(code));
  return QUESTIONS.map((question) => CELL_NAMES[grades[question]]);
}

/** Undefined for a reason that has its own row in the table of kinds. */
function kindOf(code: string): string | undefined {
  return KINDS.find(([, example]) => isDeepStrictEqual(cellsOf(example), cellsOf(code)))?.[0];
}

/** A row for each kind, and one for each group of the remaining reasons that count alike. */
function tableOfKinds(): string {
  const special = Map.groupBy(
    CODES.filter((code) => kindOf(code) === undefined),
    (code) => row(cellsOf(code)),
  );
  return [
    row(['kind', ...QUESTIONS.map((question) => QUESTION_NAMES[question])]),
    `|---|${'---|'.repeat(QUESTIONS.length)}`,
    ...KINDS.map(([kind, example]) => row([`**${kind}**`, ...cellsOf(example)])),
    ...special
      .entries()
      .map(([cells, codes]) => `| special: ${codes.map((code) => `\`${code}\``).join(', ')} ${cells}`),
  ].join('\n');
}

/** The heading under which a reason is described. */
function headingOf(code: string): string {
  const entries: Readonly<Record<string, { readonly state: string } | undefined>> = REASONS;
  return entries[code]?.state.replace('UpToDate', 'Warnings') ?? 'Problems of a member or a daemon';
}

/** Sets the second and third cell of each reason's row. Throws unless each reason has one row, under the heading of its state. */
export function withGrades(page: string): string {
  const missing = new Set(CODES);
  let heading = '';
  const lines = page.split('\n').map((line) => {
    heading = /^#+ (.*)/.exec(line)?.[1] ?? heading;
    const [, code, description] = /^\| `(\w+)` \|[^|]*\|[^|]*\| (.*) \|$/.exec(line) ?? [];
    if (code === undefined || description === undefined) return line;
    if (!missing.delete(code)) throw new Error(`${code} is no reason, or has two rows`);
    if (heading !== headingOf(code)) throw new Error(`move the row of ${code} to "${headingOf(code)}"`);
    return row([`\`${code}\``, severityOf(usual(code)), kindOf(code) ?? SPECIAL, description]);
  });
  for (const code of missing) throw new Error(`describe ${code} in a row under "${headingOf(code)}"`);
  return lines.join('\n');
}

/** Fills in the tables of kinds and of exceptions. */
export function withKinds(page: string): string {
  const [before = '', rest = ''] = page.split(BEGIN);
  const [, after] = rest.split(END);
  if (after === undefined) throw new Error(`the page has lost its marks ${BEGIN}${END}`);
  const kinds = before.replace(/^\| kind \|.*(?:\n\|.*)*/m, tableOfKinds);
  return `${kinds}${BEGIN}\n${tableOfExceptions()}\n${END}${after}`;
}

/** Fills in the table of what counts as success. */
export function withOutcomes(page: string): string {
  return page.replace(
    /^(\| .* <!-- (\w+): (.*) -->) \|.*$/gm,
    (_, outcome: string, question: Question, names: string) =>
      `${outcome} ${row(outcomeCells(question, names.split(' ')))}`,
  );
}

/** `names` are the reasons or findings that an outcome stands for. Throws if the table grades them differently. */
function outcomeCells(question: Question, names: readonly string[]): readonly string[] {
  const problems = names.map((name) => {
    const problem = CODES.includes(name) ? usual(name) : FINDINGS.find((finding) => finding === name);
    if (problem === undefined) throw new Error(`${name} is neither a reason nor a finding`);
    return problem;
  });
  return [{}, { check: true }, { strict: true }].map((strictness) => {
    const results = new Set(problems.map((problem) => fails(problem, question, strictness)));
    if (results.size > 1) throw new Error(`${names.join(', ')} no longer count alike: split their row`);
    return results.has(true) ? '**failure**' : 'warning';
  });
}

/** Throws if an exception has no example. */
function tableOfExceptions(): string {
  for (const [index, exception] of EXCEPTIONS.entries()) {
    const applies = (example: Example): boolean | undefined =>
      (exception.codes?.some((code) => code === example.reason.code) ?? true) &&
      exception.when(example.reason, example);
    if (!VARIANTS.some(([, example]) => applies(example)))
      throw new Error(`add an example of EXCEPTIONS[${index}] to VARIANTS in docs/generator/reasons.ts`);
  }
  const rows = VARIANTS.map(([words, example]) => row([words, differenceOf(example)]));
  return [row(['case', 'difference']), '|---|---|', ...rows].join('\n');
}

/** How an example counts differently than the usual form of its reason. */
function differenceOf(example: Example): string {
  const [grades, usually] = [gradesOf(example), gradesOf(usual(example.reason.code))];
  const severity = grades.gauge === 'no' ? 'no severity' : `severity ${grades.gauge}`;
  const changed = QUESTIONS.filter((question) => grades[question] !== usually[question]);
  const effects = EFFECTS.flatMap(([cell, words]) => {
    const questions = changed.filter((question) => grades[question] === cell);
    return questions.length > 0 ? [`${words} ${namesOf(questions)}`] : [];
  });
  const failsNothing = changed.length > 1 && QUESTIONS.every((question) => grades[question] === 'no');
  return [
    ...(grades.gauge === usually.gauge ? [] : [severity]),
    ...(failsNothing ? ['fails nothing'] : effects),
  ].join('; ');
}
