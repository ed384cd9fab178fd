// A `.env` file may be read by a shell, by Node.js or by a dotenv library. They share no escapes, and only a shell joins
// the quoted parts of a word, so a value passes only in a form that all of them take literally.
import { shellQuote } from '../../lib/text/index.ts';
import { CONTROL, findSyntax, type Grammar, type Place, type Spot, type Test } from './place.ts';
import { DOUBLE, SINGLE, shell, UNQUOTED } from './shell.ts';

/** Python's dotenv decodes `\\` and expands `${A}` even here. */
const IN_SINGLE: Place = {
  name: SINGLE.name,
  refuses: [
    /['\r]|\\(?=\\|$)/,
    ({ text, after }) => /\$(?=[{\0])/.exec(text + after.charAt(0))?.[0],
    CONTROL,
  ],
};
const IN_DOUBLE: Place = { name: DOUBLE.name, refuses: [/["$`\r]|\\(?=[\\'abfnrtv\n]|$)/, CONTROL] };

function isWhole({ before, after }: Spot): boolean {
  return /^[^=]+=[ \t]*$/.test(before) && /^(?:[ \t]+#|[ \t]*$)/.test(after);
}

/** Finds what keeps a text from being the whole value between these quotes. */
function notBetween(quote: string, spot: Spot): string | undefined {
  const { refuses } = quote === "'" ? IN_SINGLE : IN_DOUBLE;
  return isWhole(spot) ? findSyntax(refuses, { ...spot, after: quote }) : quote;
}

function quoteOf(spot: Spot): string | undefined {
  return ["'", '"'].find((quote) => notBetween(quote, spot) === undefined);
}

function unquoted(inShell: Place): Place {
  // The libraries trim all of Unicode's spaces.
  const refuses = [...inShell.refuses, /^[^\S ]|[^\S ]$/];
  const encoded: Test = (spot) =>
    /^["']/.test(spot.text)
      ? notBetween(spot.text.charAt(0), { ...spot, text: spot.text.slice(1, -1) })
      : findSyntax(refuses, spot);
  const unwritable: Test = (spot) => {
    if (!isWhole(spot)) return findSyntax([...refuses, / /], spot);
    return quoteOf(spot) === undefined ? notBetween("'", spot) : undefined;
  };
  return {
    ...inShell,
    refuses,
    encoders: { shquote: [encoded], squote: [encoded], quote: [/\\/, encoded], toJson: [/\\/, encoded] },
    escape: (spot) => {
      const quote = shellQuote(spot.text) === spot.text ? '' : (quoteOf(spot) ?? '');
      return quote + spot.text + quote;
    },
    cannotHold: [unwritable],
  };
}

/** Whether `escape` can write a text as a whole value. */
export function fitsEnvFile(text: string): boolean {
  return quoteOf({ text, before: 'A=', after: '', indent: 0 }) !== undefined;
}

const PLACES: ReadonlyMap<Place, Place> = new Map([
  [SINGLE, IN_SINGLE],
  [DOUBLE, IN_DOUBLE],
  ...UNQUOTED.map((place) => [place, unquoted(place)] as const),
]);

export const envFile: Grammar = {
  harmless: shell.harmless,
  lex: (text, assign) => shell.lex(text, (end, place) => assign(end, PLACES.get(place) ?? place)),
};
