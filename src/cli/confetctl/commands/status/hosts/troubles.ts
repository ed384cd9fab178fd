// What is wrong with the cluster as a whole. `status` and `why` print it before anything else.

import { type GoJson, printableLine } from '../../../../../lib/text/index.js';
import { fieldLine } from '../../../../output/fields.js';
import { wrap } from '../../../../output/layout.js';
import { goQuote } from '../../../../output/text.js';
import { adviceLines } from '../../../invocation/suggestions.js';

export interface Trouble {
  /** With an error, `status` exits with 1. */
  readonly level: 'error' | 'warning';
  readonly code: string;
  /** As in the member's entry, such as the name of a member that is down. */
  readonly subject?: string;
  readonly message: string;
  /** Unlike in the hosts' reports, the commands come from confetctl itself, so they may be any. */
  readonly steps?: readonly { readonly text: string; readonly command?: string }[];
}

export function troublesText(troubles: readonly Trouble[], format: string): string {
  if (format === 'fields')
    return troubles
      .map(({ level, message }) => fieldLine('Trouble', goQuote(`${level}: ${message}`)))
      .join('');
  return troubles
    .flatMap(({ level, message, steps = [] }) => [
      ...wrap(`${level}: ${message}`, ''),
      ...steps.flatMap(({ text, command }) => adviceLines(text, command)),
      '',
    ])
    .map((line) => `${printableLine(line)}\n`)
    .join('');
}

export function troublesJson(troubles: readonly Trouble[]): GoJson {
  return troubles.map(({ steps, ...trouble }) => ({
    ...trouble,
    steps: steps?.map(({ text, command = null }) => ({ text, command })),
  }));
}
