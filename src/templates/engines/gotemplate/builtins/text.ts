import { formatPlain } from '../../../fmt/format.ts';
import { sprint, sprintf, sprintln } from '../../../fmt/printf.ts';
import { escapeHtml, escapeJs, escapeQuery } from '../../../functions/print.ts';
import type { Value } from '../../../values.ts';
import { isTrue } from '../mistakes.ts';
import type { GoRun } from '../run.ts';
import { type GoFunction, goFunction } from '../signature.ts';

/** Returns the input of html, js and urlquery: formatted like print, but with `<no value>` for nil. */
function escaperInput(run: GoRun, args: readonly Value[]): string {
  const [only] = args;
  if (args.length === 1 && typeof only === 'string') return only;
  return sprint(
    args.map((arg) => (arg === null || arg === undefined ? '<no value>' : arg)),
    run.maxSize,
  );
}

function escaper(name: string, encode: (text: string) => string): GoFunction {
  return goFunction(name, ['interface {}...'], (run, args) => {
    const text = escaperInput(run, args);
    // Reserving the input's length is enough to bound the allocation: escaping makes a text at most six times as long.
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
  goFunction('not', ['value'], (run, [value]) => !isTrue(run, value)),
];

/** Formats a value as an action prints it. */
export function printValue(run: GoRun, value: Value): string {
  if (typeof value === 'string') return value;
  return value === undefined || value === null ? '<no value>' : formatPlain(value, run.maxSize);
}
