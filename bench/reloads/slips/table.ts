import { formatRatio, type TextTable } from '../../report.js';
import { isSilentHarm, notice, type Outcome } from './outcome.js';

export interface Row {
  readonly name: string;
  /** A control has no slip, and isn't counted. */
  readonly isControl: boolean;
  readonly confetd: Outcome;
  readonly confd: Outcome;
}

const TOTALS: Readonly<Record<string, (outcome: Outcome) => boolean>> = {
  'silent harm': isSilentHarm,
  'harm with at most a warning': (outcome) => outcome.harm !== undefined && notice(outcome) !== 'error',
  'any harm': ({ harm }) => harm !== undefined,
};

export function totalsTable(rows: readonly Row[], confdName: string): TextTable {
  const slips = rows.filter(({ isControl }) => !isControl);
  return {
    header: [`of ${slips.length} slips`, 'confetd', confdName, 'ratio'],
    rows: Object.entries(TOTALS).map(([name, counts]) => {
      const ours = slips.filter(({ confetd }) => counts(confetd)).length;
      const theirs = slips.filter(({ confd }) => counts(confd)).length;
      return [name, `${ours}`, `${theirs}`, formatRatio(ours / theirs)];
    }),
  };
}

export function outcomesTable(subject: string, rows: readonly Row[], confdName: string): TextTable {
  return {
    header: [subject, 'confetd', confdName],
    rows: rows.map(({ name, confetd, confd }) => [name, cell(confetd), cell(confd)]),
    rounds: Object.fromEntries(rows.map(({ name, confetd, confd }) => [name, [{ confetd, confd }]])),
  };
}

function cell(outcome: Outcome): string {
  const text = `${outcome.harm ?? 'no harm'}; ${notice(outcome) ?? 'silent'}`;
  return isSilentHarm(outcome) ? `**${text}**` : text;
}
