// The lexer of the package `yaml` would take ten times as long as a render, and joins whole lines of values to one scalar.
import { asList, DOUBLE_QUOTED, isJson, jsonString, STRING } from './json.ts';
import {
  type Assign,
  BREAK,
  CODE,
  COMMENT,
  CONTROL,
  type Grammar,
  lastSpace,
  NOT_UTF8,
  ONE_LINE,
  type Place,
  type Spot,
  type Test,
  withinQuotes,
} from './place.ts';

const SINGLE: Place = {
  name: 'between single quotes',
  refuses: [/'/, ...ONE_LINE],
  escape: ({ text }) => text.replaceAll("'", "''"),
  cannotHold: [...ONE_LINE, NOT_UTF8],
  ifQuoted: STRING,
};

const SINGLE_QUOTED = "(?:'[^']*')+";
const QUOTED = new RegExp(`^(?:${DOUBLE_QUOTED}|${SINGLE_QUOTED})$`);

/** A map or a list must begin a line, and its further lines must be indented like its first. */
const misplacedYaml: Test = ({ text, before, indent }) => {
  const column = /^[ -]*/.exec(before)?.[0].length ?? 0;
  if (/^[|>]/.test(text)) return indent >= column + Number(column < before.length) ? undefined : '\n';
  if (column === before.length) return indent === column ? undefined : /\n/.exec(text)?.[0];
  return /^- |:[ \t\n]|\n/.exec(text.replace(QUOTED, ''))?.[0].charAt(0);
};

/** To YAML, a no-break space and its like are ordinary characters, but `\s` matches them. */
const withPlainSpaces = (text: string): string => text.replace(/[^\S\0-\x7f\u2028\u2029\ufeff]/g, '_');

const INDICATOR = /^(?:[-?:](?=[\s\0])|[\s\0,[\]{}#&*!|>'"%@`])/;

/** `part` says what of a scalar without quotes the value is. */
function plain(part: 'whole' | 'start' | 'rest', isInFlow: boolean): Place {
  const syntax = (spot: Spot): string | undefined => {
    if (
      part === 'whole' &&
      (asList(spot) !== undefined || (/^[[{][^\t]*$/.test(spot.text) && isJson(spot.text)))
    )
      return undefined;
    const { after } = spot;
    const text = withPlainSpaces(spot.text);
    const before = part === 'rest' ? withPlainSpaces(spot.before) : spot.before;
    const next = after === '' ? ' ' : withPlainSpaces(after.charAt(0));
    const indicator = part === 'rest' ? null : INDICATOR.exec(text + next);
    const marker = before === '' ? /^(?:---|\.\.\.)/.exec(text + after) : null;
    // Another value may begin or end with a space. An empty value joins the characters around it.
    const around = (part === 'rest' ? before.slice(-1) || ' ' : '') + text + next;
    const inFlow = isInFlow ? (part === 'rest' ? /[,[\]{}?]|:$/ : /[,[\]{}?]|^:|:$/).exec(text) : null;
    // After the template's `-`, a space begins an item. At the start of a line, a space is indentation.
    const firstSpace =
      /(?:^|\s)[-?]$|^\s*$/.test(before) && part === 'rest' ? /^[ \0]/.exec(text || next) : null;
    return (indicator ?? marker ?? /:(?=[\s\0])|(?<=[\s\0])#|\t/.exec(around) ?? inFlow ?? firstSpace)?.[0];
  };
  const refuses = [...ONE_LINE, syntax, lastSpace(/^\s*(?:[#:,\]}]|$)/)];
  const name = 'outside of quotes';
  if (part !== 'whole')
    return { name, refuses, ifQuoted: STRING, takesStatements: part === 'start' && !isInFlow };
  return {
    name,
    refuses,
    encoders: {
      quote: [],
      toJson: [CONTROL],
      squote: ONE_LINE,
      shquote: [withinQuotes(SINGLE.refuses)],
      toYaml: isInFlow
        ? [CONTROL, BREAK, (spot) => (QUOTED.test(spot.text) ? undefined : syntax(spot))]
        : [CONTROL, misplacedYaml],
    },
    escape: jsonString,
    cannotHold: [NOT_UTF8],
    takesStatements: !isInFlow,
  };
}

/** The content of `|` or `>`. White space at its start, where `isFirst` is set, would count as its indentation. */
function block(indentation: number, isFolded: boolean, isFirst: boolean): Place {
  // After an empty value, the next one is first. A folded block doesn't fold a line that is indented further.
  const indents: Test = ({ text, before, after }) =>
    isFirst || (isFolded && before.trim() === '') ? /^[ \t\n\0]/.exec(text || after)?.[0] : undefined;
  const outdented: Test = ({ text, indent }) => (indent < indentation ? /\n/.exec(text)?.[0] : undefined);
  const cannotHold = [CONTROL, NOT_UTF8, isFolded ? BREAK : /\r/, indents];
  return {
    name: 'in a block of text',
    refuses: [...cannotHold, outdented],
    escape: ({ text, indent }) => text.replaceAll('\n', `\n${' '.repeat(Math.max(0, indentation - indent))}`),
    cannotHold,
  };
}

const [IN_BLOCK, IN_FLOW] = [false, true].map((isInFlow) => {
  const char = isInFlow ? String.raw`[^\s,[\]{}` : String.raw`[^\s`;
  return {
    scalar: new RegExp(String.raw`(?:${char}:]+|:(?=${char}])|[ \t]+(?=${char}#]))+`, 'y'),
    places: {
      whole: plain('whole', isInFlow),
      start: plain('start', isInFlow),
      rest: plain('rest', isInFlow),
    },
  };
}) as [Context, Context];
interface Context {
  readonly scalar: RegExp;
  readonly places: Record<'whole' | 'start' | 'rest', Place>;
}

const SPACE = /\s*/y;
const TOKEN = new RegExp(
  String.raw`#.*|${DOUBLE_QUOTED}|${SINGLE_QUOTED}|[&*!][^\s,[\]{}]*|[|>]\S*|(?:[-?:]|^---|^\.\.\.)(?!\S)|[,[\]{}]`,
  'my',
);
const TOKENS: Readonly<Record<string, Place>> = { '#': COMMENT, '"': STRING, "'": SINGLE };

function matchAt(pattern: RegExp, text: string, at: number): string {
  pattern.lastIndex = at;
  return pattern.exec(text)?.[0] ?? '';
}

function lex(output: string, assign: Assign): void {
  const text = withPlainSpaces(output);
  let depth = 0;
  let lineStart = 0;
  /** The column of the innermost key or dash, and that of the line's first token that is no dash. */
  let parent = -1;
  let node: number | undefined;
  /** Whether the last token was a scalar without quotes, which a line that is indented further continues. */
  let isOpen = false;
  for (let at = 0; at < text.length;) {
    const space = matchAt(SPACE, text, at);
    const lastBreak = space.lastIndexOf('\n');
    if (lastBreak >= 0) [lineStart, node] = [at + lastBreak + 1, undefined];
    at += space.length;
    const column = at - lineStart;
    const continues: boolean =
      isOpen &&
      lastBreak >= 0 &&
      (depth > 0 ? !/[,[\]{}]/.test(text.charAt(at)) : column > parent) &&
      text[at] !== '#';
    const token: string = continues ? '' : depth > 0 && text[at] === ':' ? ':' : matchAt(TOKEN, text, at);
    if (token === '') {
      const { scalar, places } = depth > 0 ? IN_FLOW : IN_BLOCK;
      const word = matchAt(scalar, text, at).trimEnd();
      if (!continues) assign(at + 1, word === '\0' ? places.whole : places.start);
      // Values that are alone on their line may be whole entries.
      const isStatement: boolean = node === undefined && !continues && /^\0+$/.test(word);
      assign(at + word.length, isStatement ? { ...places.rest, takesStatements: true } : places.rest);
      [at, isOpen, node] = [at + Math.max(word.length, 1), !isStatement, node ?? column];
      continue;
    }
    [at, isOpen] = [at + token.length, false];
    assign(at, TOKENS[token.charAt(0)] ?? CODE);
    if (token === '[' || token === '{') depth++;
    else if (token === ']' || token === '}') depth = Math.max(0, depth - 1);
    else if (depth > 0) continue;
    else if (token === '---' || token === '...') parent = -1;
    else if (token === '-' || token === '?') parent = column;
    else if (token === ':') parent = node ?? column;
    else if (/^[|>]/.test(token)) at = lexBlock(text, at, token, parent, assign);
    if (token !== '-' && token !== '?') node ??= column;
  }
}

/** Returns the offset after the block whose header ends at `from`. */
function lexBlock(text: string, from: number, header: string, parent: number, assign: Assign): number {
  const start = from + matchAt(/.*/y, text, from).length;
  assign(start, COMMENT);
  const blank = matchAt(/[ \r\n]*/y, text, start);
  const stated = /\d/.exec(header)?.[0];
  const indentation =
    stated === undefined ? blank.length - blank.lastIndexOf('\n') - 1 : Math.max(parent, 0) + Number(stated);
  if (indentation <= parent) return start;
  const outdented = new RegExp(String.raw`\n(?! {${indentation}}| *\r?\n)|$`, 'g');
  outdented.lastIndex = start;
  const end = outdented.exec(text)?.index ?? text.length;
  const isFolded = header[0] === '>';
  assign(Math.min(end, start + blank.length + 1), block(indentation, isFolded, stated === undefined));
  assign(end, block(indentation, isFolded, false));
  return end;
}

/** An empty text isn't harmless: it turns `- host:{{port}}` into a map. */
export const yaml: Grammar = { harmless: /^[\w/]+(?:[.:-][\w/]+)*$/, lex };
