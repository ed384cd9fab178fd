import { escapeHtml, escapeJs, escapeQuery } from '../../../functions/print.js';
import { formatPlain } from '../../../text/format/format.js';
import { sprint, sprintf, sprintln } from '../../../text/format/printf.js';
import { isTrue, type Value } from '../../../values.js';
import type { Run } from '../run.js';
import { type GoFunction, goFunction } from './go-function.js';

/** Returns the input of html, js and urlquery: formatted like print, but with `<no value>` for nil. */
function plain(run: Run, args: readonly Value[]): string {
  const [only] = args;
  if (args.length === 1 && typeof only === 'string') return only;
  return sprint(
    args.map((arg) => (arg === null || arg === undefined ? '<no value>' : arg)),
    run.maxSize,
  );
}

function escaper(name: string, encode: (text: string) => string): GoFunction {
  return goFunction(name, ['interface {}...'], (run, args) => {
    const text = plain(run, args);
    // Reserves only once: the output is at most six times as long.
    run.reserve(text.length);
    return encode(text);
  });
}

export const textBuiltins = [
  goFunction('print', ['interface {}...'], (run, args) => sprint(args, run.maxSize)),
  goFunction('println', ['interface {}...'], (run, args) => sprintln(args, run.maxSize)),
  goFunction(
    'printf',
    ['string', 'interface {}...'],
    (run, [format, ...args]) => sprintf(format as string, args, undefined, run.maxSize).text,
  ),
  escaper('html', escapeHtml),
  escaper('js', escapeJs),
  escaper('urlquery', escapeQuery),
  goFunction('not', ['value'], (_, [value]) => !isTrue(value)),
];

/** Formats a value as an action prints it. */
export function printed(run: Run, value: Value): string {
  if (typeof value === 'string') return value;
  return value === undefined || value === null ? '<no value>' : formatPlain(value, run.maxSize);
}
