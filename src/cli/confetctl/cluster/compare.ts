import { parseInteger } from '../../../lib/flags/index.js';
import {
  Compare,
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
} from '../../../proto/generated/etcd_rpc.js';
import { EXIT, ExitError } from '../../exit-error.js';
import { goUnquote } from '../tokenize.js';

const RESULTS: Readonly<Record<string, Result>> = {
  '=': Result.Equal,
  '!=': Result.NotEqual,
  '<': Result.Less,
  '>': Result.Greater,
};

/** Parses a comparison such as `mod("key") > "0"`. Throws an error that quotes the line if it is malformed. */
export function compareOf(line: string): Compare {
  const malformed = (why = ''): ExitError =>
    new ExitError(EXIT.invalidInput, `malformed comparison: ${line}${why === '' ? '' : ` (${why})`}`);
  const [whole, target, quotedKey = '', operator = '', quotedValue = ''] = SHAPE.exec(line) ?? [];
  if (whole === undefined) throw malformed('expected target("key") operator "value"');
  const key = goUnquote(quotedKey);
  const value = goUnquote(quotedValue);
  if (key === undefined || value === undefined) throw malformed('invalid escape sequence in a quoted string');
  const result = Object.hasOwn(RESULTS, operator) ? RESULTS[operator] : undefined;
  if (result === undefined) throw malformed(`unknown operator ${operator}: expected =, !=, < or >`);
  const number = (): number => {
    const parsed = parseInteger(value.toString('utf8'));
    if (parsed === undefined) throw new ExitError(EXIT.invalidInput, `invalid txn compare request: ${line}`);
    return parsed;
  };
  const of = (kind: Target, targetUnion: Compare['targetUnion']): Compare =>
    Compare.fromPartial({ result, target: kind, key, targetUnion });
  switch (target) {
    case 'ver':
    case 'version':
      return of(Target.Version, { $case: 'version', value: number() });
    case 'c':
    case 'create':
      return of(Target.Create, { $case: 'createRevision', value: number() });
    case 'm':
    case 'mod':
      return of(Target.Mod, { $case: 'modRevision', value: number() });
    case 'val':
    case 'value':
      return of(Target.Value, { $case: 'value', value });
    case 'lease': {
      const hex = value.toString('utf8');
      if (!/^[0-9a-f]{1,16}$/i.test(hex)) throw malformed('expected a lease ID in hex');
      return of(Target.Lease, { $case: 'lease', value: BigInt.asIntN(64, BigInt(`0x${hex}`)) });
    }
    default:
      throw malformed(`unknown target ${target}`);
  }
}

const QUOTED = '("(?:[^"\\\\]|\\\\.)*"|`[^`]*`)';
const SHAPE = new RegExp(`^([^(]*)\\(\\s*${QUOTED}\\)\\s+(\\S+)\\s+${QUOTED}`);
