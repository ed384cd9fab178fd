// Formats what is wrong with the cluster as a whole. `status` and `why` print it before anything else. Unlike in the hosts'
// reports, a step's command is a whole line, which confetctl itself has written.

import type { ReportedProblem } from '../../../../../fleet/index.ts';
import { type GoJson, printableLines } from '../../../../../lib/text/index.ts';
import { fieldLine } from '../../../../output/fields.ts';
import { wrap } from '../../../../output/layout.ts';
import { goQuote } from '../../../../output/text.ts';
import { adviceLines } from '../../../invocation/suggestions.ts';

export function clusterProblemsText(problems: readonly ReportedProblem[], format: string): string {
  if (format === 'fields')
    return problems
      .map((one) => fieldLine('Trouble', goQuote(`${levelOf(one)}: ${one.reason.message}`)))
      .join('');
  const lines = problems.flatMap((one) => [
    ...wrap(`${levelOf(one)}: ${one.reason.message}`, ''),
    ...(one.reason.steps ?? []).flatMap(({ text, command }) => adviceLines(text, command)),
    '',
  ]);
  return printableLines(lines);
}

export function clusterProblemsJson(problems: readonly ReportedProblem[]): GoJson {
  return problems.map((one) => ({
    level: levelOf(one),
    code: one.reason.code,
    message: one.reason.message,
    subject: one.subject,
    steps: one.reason.steps?.map(({ text, command = null }) => ({ text, command })),
  }));
}

function levelOf({ state }: ReportedProblem): string {
  return state === 'warning' ? state : 'error';
}
