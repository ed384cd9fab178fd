// Formats what is wrong with the cluster as a whole. `status` and `why` print it before anything else. Unlike in the hosts'
// reports, a step's command is a whole line, which confetctl itself has written.

import type { Problem } from '../../../../../fleet/index.js';
import { type GoJson, printableLines } from '../../../../../lib/text/index.js';
import { fieldLine } from '../../../../output/fields.js';
import { wrap } from '../../../../output/layout.js';
import { goQuote } from '../../../../output/text.js';
import { adviceLines } from '../../../invocation/suggestions.js';

export function troublesText(troubles: readonly Problem[], format: string): string {
  if (format === 'fields')
    return troubles
      .map((one) => fieldLine('Trouble', goQuote(`${levelOf(one)}: ${one.reason.message}`)))
      .join('');
  const lines = troubles.flatMap((one) => [
    ...wrap(`${levelOf(one)}: ${one.reason.message}`, ''),
    ...(one.reason.steps ?? []).flatMap(({ text, command }) => adviceLines(text, command)),
    '',
  ]);
  return printableLines(lines);
}

export function troublesJson(troubles: readonly Problem[]): GoJson {
  return troubles.map((one) => ({
    level: levelOf(one),
    code: one.reason.code,
    message: one.reason.message,
    subject: one.subject,
    steps: one.reason.steps?.map(({ text, command = null }) => ({ text, command })),
  }));
}

function levelOf({ state }: Problem): string {
  return state === 'warning' ? state : 'error';
}
