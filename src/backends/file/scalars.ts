import { Unquoted } from '../../lib/documents/index.ts';
import { MAX_INTEGER_DIGITS } from '../../lib/text/index.ts';
import { formatNumber } from '../flatten.ts';

const TRUE = /^(?:y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON)$/;
const FALSE = /^(?:n|N|no|No|NO|false|False|FALSE|off|Off|OFF)$/;
const INFINITE = /^([-+]?)\.(?:inf|Inf|INF)$/;
const NOT_A_NUMBER = /^\.(?:nan|NaN|NAN)$/;
const INTEGER = /^([-+]?)(0[xX][\da-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9]\d*)$/;
const FLOAT = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:[eE][-+]?\d+)?$/;

/**
 * Returns the value that a plain (unquoted) YAML scalar gives its key, or null for YAML's null. Follows confd's parser,
 * which mixes YAML 1.1 and 1.2: `yes` is true and `0777` is 511, but `1:30` is text.
 */
export function plainScalar(text: string): string | null {
  if (new Unquoted(text).isNull) return null;
  if (TRUE.test(text)) return 'true';
  if (FALSE.test(text)) return 'false';
  const infinite = INFINITE.exec(text);
  if (infinite !== null) return infinite[1] === '-' ? '-Inf' : '+Inf';
  if (NOT_A_NUMBER.test(text)) return 'NaN';
  if (!/^[-+.\d]/.test(text)) return text;
  const digits = text.startsWith('.') ? text : text.replaceAll('_', '');
  const [, sign, integer] = INTEGER.exec(digits) ?? [];
  if (integer !== undefined) {
    // Converting a long number takes more than linear time.
    if (integer.length > MAX_INTEGER_DIGITS) return text;
    const value = BigInt(integer.replace(/^0(?=[0-7])/, '0o'));
    return String(sign === '-' ? -value : value);
  }
  const number = FLOAT.test(digits) ? Number(digits) : Number.NaN;
  return Number.isFinite(number) ? formatNumber(number) : text;
}
