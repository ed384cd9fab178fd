// The functions come from confd, Sprig and consul-template, which disagree about the order of arguments.

import type { FunctionContext } from '../function.ts';
import { isTrueOperand } from '../switches.ts';
import { isEmpty, isTruthy, type Value } from '../values.ts';
import { matchesPartOf } from './regex.ts';

/** An argument as the template has it. `literal` is undefined if the argument varies. */
export interface WrittenArgument {
  readonly text: string;
  readonly literal: Value;
}

/** If the arguments are in a wrong order, returns the position of the misplaced one, and the position where it belongs. */
type Rule = (
  literals: readonly Value[],
  language: FunctionContext['language'],
) => readonly [from: number, to: number] | false;

const varies = (literal: Value): boolean => literal === undefined;
const isText = (literal: Value): literal is string => typeof literal === 'string';

/** A separator that contains the whole text, as in `split "," "a,b"`, is as misplaced as one that varies. */
const textFirst: Rule = ([text, separator]) => {
  if (!isText(text)) return false;
  const isInSeparator = isText(separator) && text !== '' && text !== separator && separator.includes(text);
  return (varies(separator) || isInSeparator) && [1, 0];
};
const textLast: Rule = ([affix, text]) => varies(affix) && isText(text) && [0, 1];
/** A fixed text may be tested against a pattern that varies, unless the text looks like a pattern itself. */
const patternFirst: Rule = ([pattern, text]) =>
  varies(pattern) && isText(text) && /[\\^$*+?[(|]/.test(text) && [0, 1];

/** Each rule finds calls that work on a literal, or always choose it, where the argument that varies must be meant. */
const RULES: ReadonlyMap<string, Rule> = new Map(
  Object.entries<Rule>({
    // In Go, the order of dockerize is reported with an empty fallback too: an unset variable would print `<no value>`.
    default: ([fallback, value], language) =>
      varies(fallback) &&
      (language === 'go' ? !varies(value) && value !== false : !isEmpty(value, language)) && [0, 1],
    ifAbsent: ([fallback, value]) => varies(fallback) && !varies(value) && [0, 1],
    required: ([message, value]) => varies(message) && isTruthy(value) && [0, 1],
    ternary: ([, , condition]) => isText(condition) && [0, 2],
    coalesce: (all, language) => !isEmpty(all[0], language) && all.some(varies) && [0, all.length - 1],
    or: (all, language) => {
      const [first] = all;
      // confd's templates may force a condition with `or true`, or `or 1`.
      const isChosen =
        language === 'go' ? isTruthy(first) && first !== true && first !== 1 : isTrueOperand(first);
      return isChosen && all.some(varies) && [0, all.length - 1];
    },
    split: textFirst,
    trimPrefix: textFirst,
    trimSuffix: textFirst,
    hasPrefix: textLast,
    hasSuffix: textLast,
    splitToMap: ([between, within, text]) => varies(between) && isText(within) && isText(text) && [0, 2],
    // A longer text may list the allowed values, as in `contains "a b" $x`.
    contains: ([text, part]) => isText(text) && text.length === 1 && varies(part) && [1, 0],
    regexMatch: patternFirst,
    regexFind: patternFirst,
    // A literal text may have a placeholder, as in `replace "www.NAME" "NAME" $x -1`.
    replace: ([text, old, inserted]) =>
      isText(text) && isText(old) && varies(inserted) && (old === '' || !text.includes(old)) && [2, 0],
    regexReplaceAll: ([pattern, text, inserted]) => {
      if (!isText(text)) return false;
      if (!isText(pattern)) return varies(pattern) && isText(inserted) && [0, 1];
      const mayBeText = varies(inserted) || (isText(inserted) && matchesPartOf(pattern, inserted));
      return mayBeText && !matchesPartOf(pattern, text) && [2, 1];
    },
  }),
);

/** Returns the mistake of a call whose arguments are in a wrong order, including the correct call; undefined for any other. */
export function wrongOrder(
  name: string,
  args: readonly WrittenArgument[],
  language: FunctionContext['language'],
): string | undefined {
  const move = RULES.get(name)?.(
    args.map(({ literal }) => literal),
    language,
  );
  if (!move) return undefined;
  const texts = args.map(({ text }) => text);
  texts.splice(move[1], 0, ...texts.splice(move[0], 1));
  return `the arguments of ${name} are in the wrong order: write (${name} ${texts.join(' ')})`;
}
