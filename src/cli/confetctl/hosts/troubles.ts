// What is wrong with the cluster as a whole. `status` and `why` print it before anything else.

import { type GoJson, printableLine } from '../../../lib/text/index.js';
import type { Step } from '../../../proto/index.js';
import { fieldLine } from '../../output/fields.js';
import { wrap } from '../../output/layout.js';
import { goQuote } from '../../output/text.js';
import { stepsJson } from '../files/json.js';
import { type Connection, stepLines } from '../suggestions.js';

export interface Trouble {
  /** With an error, `status` exits with 1. */
  readonly level: 'error' | 'warning';
  readonly code: string;
  readonly message: string;
  readonly steps?: readonly Step[];
}

export function troublesText(troubles: readonly Trouble[], format: string, connection: Connection): string {
  if (format === 'fields')
    return troubles
      .map(({ level, message }) => fieldLine('Trouble', goQuote(`${level}: ${message}`)))
      .join('');
  return troubles
    .flatMap(({ level, message, steps = [] }) => [
      ...wrap(`${level}: ${message}`, ''),
      ...stepLines(steps, connection),
      '',
    ])
    .map((line) => `${printableLine(line)}\n`)
    .join('');
}

export function troublesJson(troubles: readonly Trouble[]): GoJson {
  return troubles.map(({ steps, ...trouble }) => ({ ...trouble, ...stepsJson(steps) }));
}
