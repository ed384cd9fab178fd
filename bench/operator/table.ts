import { formatRatio, type TextTable } from '../report.ts';
import { isLastingHarm, isSilentHarm, notice, type Outcome } from './outcome.ts';

export interface Row {
  readonly name: string;
  /** A control isn't counted. */
  readonly isControl: boolean;
  readonly confetd: Outcome;
  readonly confd: Outcome;
}

type Predicate = (outcome: Outcome) => boolean;

/** How the rows of a table are counted. */
export interface Scoring {
  /** What the rows are, in the plural. */
  readonly noun: string;
  readonly totals: Readonly<Record<string, Predicate>>;
  /** The cells that are printed in bold. */
  readonly isWorst: Predicate;
}

const isHarm: Predicate = ({ harm }) => harm !== undefined;

export const SLIPS: Scoring = {
  noun: 'slips',
  totals: {
    'silent harm': isSilentHarm,
    'harm with at most a warning': (outcome) => isHarm(outcome) && notice(outcome) !== 'error',
    'any harm': isHarm,
  },
  isWorst: isSilentHarm,
};

export const OPERATIONS: Scoring = {
  noun: 'correct operations',
  totals: {
    'wrong until somebody intervenes': isLastingHarm,
    'wrong at least for a while': isHarm,
    'wrong, or an error': (outcome) => isHarm(outcome) || notice(outcome) === 'error',
    'wrong, an error or a warning': (outcome) => isHarm(outcome) || notice(outcome) !== undefined,
  },
  isWorst: isLastingHarm,
};

export function totalsTable({ noun, totals }: Scoring, rows: readonly Row[], confdName: string): TextTable {
  const counted = rows.filter(({ isControl }) => !isControl);
  return {
    header: [`of ${counted.length} ${noun}`, 'confetd', confdName, 'ratio'],
    rows: Object.entries(totals).map(([name, counts]) => {
      const ours = counted.filter(({ confetd }) => counts(confetd)).length;
      const theirs = counted.filter(({ confd }) => counts(confd)).length;
      return [name, `${ours}`, `${theirs}`, formatRatio(ours / theirs)];
    }),
  };
}

export function outcomesTable(
  { isWorst }: Scoring,
  subject: string,
  rows: readonly Row[],
  confdName: string,
): TextTable {
  const cell = (outcome: Outcome) => (isWorst(outcome) ? `**${describe(outcome)}**` : describe(outcome));
  return {
    header: [subject, 'confetd', confdName],
    rows: rows.map(({ name, confetd, confd }) => [name, cell(confetd), cell(confd)]),
    rounds: Object.fromEntries(rows.map(({ name, confetd, confd }) => [name, [{ confetd, confd }]])),
  };
}

export function describe(outcome: Outcome): string {
  return `${outcome.harm ?? 'no harm'}; ${notice(outcome) ?? 'silent'}`;
}
