import { embeddedLanguage, luaTokens, type NginxToken, nginxToken } from '../../lib/syntax/index.ts';
import {
  type Assign,
  breaksHeader,
  CODE,
  COMMENT,
  CONTROL,
  findSyntax,
  type Grammar,
  ONE_LINE,
  otherEscape,
  type Place,
  type Spot,
  splitsWord,
  type Test,
  WORD_OR_ADDRESS,
  withinQuotes,
} from './place.ts';

/** nginx leaves any other backslash as it is, so regular expressions pass. */
const DECODED = /\\(?=["'\\trn]|$)/;
/** The start of a directive that expands variables, and in which nginx rejects a `$` without a name. */
const EXPANDS = /^(?:add_header|add_trailer|\w+_set_header|\w+_param|return|set)\s/;
/** nginx has no escape for `$`. */
const variable: Test = ({ text, statement = '', after }) =>
  text.includes('$') && EXPANDS.test(statement) ? '$' : /\$(?=[\w{\0])/.exec(text + after.charAt(0))?.[0];
const ESCAPES: Readonly<Record<string, string>> = { '\t': 't', '\r': 'r', '\n': 'n' };
const UNWRITABLE = /[^\t\n\r\x20-\x7e\x80-\uffff]/;

/** Lua reads these escapes too. */
function escaped({ text }: Spot): string {
  return text.replace(/["'\\\t\r\n]/g, (char) => `\\${ESCAPES[char] ?? char}`);
}

function quoted(quote: RegExp, isLua: boolean): Place {
  return {
    name: isLua ? 'in a string of Lua' : 'between quotes',
    refuses: [quote, ...ONE_LINE, ...(isLua ? [/\\/] : [DECODED, variable])],
    escape: escaped,
    cannotHold: isLua ? [UNWRITABLE] : [UNWRITABLE, variable, breaksHeader()],
  };
}

const [DOUBLE, SINGLE] = [quoted(/"/, false), quoted(/'/, false)];
const QUOTE = [CONTROL, otherEscape('"trn'), variable, breaksHeader(otherEscape('"t'))];
const BARE = [
  /[;{]|(?<=\s)["'#}]|\\(?=\s)/,
  ({ text, before }) => (/[^\s;{}]/.test(before.slice(-1)) ? undefined : /^["'#}]/.exec(text)?.[0]),
  DECODED,
  CONTROL,
  variable,
  splitsWord,
] satisfies Test[];

const PART: Place = {
  name: 'in a word without quotes',
  refuses: BARE,
  cannotHold: [...BARE, /\s/],
  ifQuoted: DOUBLE,
};
const ARGUMENT: Place = {
  name: 'in a directive, outside of quotes',
  refuses: BARE,
  encoders: {
    quote: QUOTE,
    toJson: [/^[^"\d]/, ...QUOTE],
    squote: [withinQuotes(SINGLE.refuses)],
    shquote: [withinQuotes(SINGLE.refuses)],
  },
  escape: (spot) =>
    findSyntax([...BARE, /\s|\)|^$/], spot) === undefined ? spot.text : `"${escaped(spot)}"`,
  cannotHold: [UNWRITABLE, variable, breaksHeader()],
};

const LUA: Place = {
  ...CODE,
  name: "in Lua's code",
  encoders: { quote: [otherEscape('"abfnrtvx')], toJson: [/^[^"\d]/, otherEscape('"nrt')] },
  escape: (spot) => `"${escaped(spot)}"`,
  cannotHold: [UNWRITABLE],
};
const IN_LUA: Partial<Record<NginxToken['kind'], Place>> = {
  '"': quoted(/"/, true),
  "'": quoted(/'/, true),
  'long string': { name: 'in a long string of Lua', refuses: [/\]|^[\n=]|\r/, CONTROL] },
  comment: { ...COMMENT, refuses: [...ONE_LINE, /^=*\[/] },
};
const OUTSIDE_LUA: Partial<Record<NginxToken['kind'], Place>> = {
  '"': DOUBLE,
  "'": SINGLE,
  comment: COMMENT,
};
const [FIRST_WORD, FIRST_PART] = [ARGUMENT, PART].map((place) => ({ ...place, takesStatements: true }));
const ONLY_VALUES = /\0+[ \t\r]*\n/y;

function lex(output: string, assign: Assign): void {
  const text = `${output}\n`;
  let directive: string | undefined;
  let directiveStart = 0;
  for (let token = nginxToken(text, 0); token.kind !== 'end'; token = nginxToken(text, token.end)) {
    const { kind, start, end } = token;
    if (directive === undefined) directiveStart = start;
    if (kind === '{' && embeddedLanguage(directive ?? '') !== undefined) {
      for (token of luaTokens(text, end)) {
        assign(token.start, LUA);
        assign(token.end, IN_LUA[token.kind] ?? CODE);
      }
    }
    if (kind === ';' || kind === '{' || kind === '}') directive = undefined;
    else if (kind !== 'word') {
      assign(end, OUTSIDE_LUA[kind] ?? CODE, directiveStart);
      if (kind !== 'comment') directive ??= '';
    } else {
      const word = text.slice(start, end);
      const isWhole = word === '\0' || word === '\0)';
      const first = directive === undefined ? (isWhole ? FIRST_WORD : FIRST_PART) : undefined;
      assign(end, first ?? (isWhole ? ARGUMENT : PART), directiveStart);
      // Values that end the line on which no directive has begun may be whole directives.
      ONLY_VALUES.lastIndex = start;
      if (directive === undefined && !ONLY_VALUES.test(text)) directive = word;
    }
  }
}

export const nginx: Grammar = { harmless: WORD_OR_ADDRESS, lex };
