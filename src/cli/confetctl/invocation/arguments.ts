import {
  type FlagSet,
  type FlagValues,
  flag,
  type GivenFlags,
  parseInteger,
} from '../../../lib/flags/index.ts';
import { prefixEnd, toByteString, toBytes } from '../../../lib/index.ts';
import { EXIT, ExitError } from '../../exit-error.ts';
import { badArguments, type Invocation } from './command.ts';
import { ETCDCTL_FLAGS } from './globals.ts';

/** A key range as in etcd's API: an empty `rangeEnd` selects only `key`, and `\0` all keys from `key` on. */
export interface RangeSelector {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
}

const NUL_KEY = Buffer.of(0);
const EMPTY = Buffer.alloc(0);

export const RANGE_FLAGS = {
  prefix: flag.boolean('all keys that begin with <key>'),
  'from-key': flag.boolean('all keys from <key> on, in byte order'),
};

export type RangeFlags = Partial<FlagValues<typeof RANGE_FLAGS>>;

/** Returns the range of all keys that begin with a prefix. */
export function prefixRange(key: Buffer): RangeSelector {
  return { key: key.length === 0 ? NUL_KEY : key, rangeEnd: toBytes(prefixEnd(toByteString(key))) };
}

/** Returns the range that `<key> [range_end]` selects, with --prefix or --from-key. Fails if they contradict. */
export function keyRange(key: Buffer, end: Buffer | undefined, flags: RangeFlags): RangeSelector {
  const { prefix, 'from-key': fromKey } = flags;
  if (!prefix && !fromKey) return { key, rangeEnd: end ?? EMPTY };
  if (prefix && fromKey)
    throw badArguments('`--prefix` and `--from-key` cannot be set at the same time, choose one');
  if (end !== undefined)
    throw badArguments('too many arguments, only accept one argument when `--prefix` or `--from-key` is set');
  return prefix ? prefixRange(key) : { key: key.length === 0 ? NUL_KEY : key, rangeEnd: NUL_KEY };
}

export const CONSISTENCY_FLAG = {
  consistency: flag.string('l: linearizable; s: serializable (may be stale)', {
    default: 'l',
    suggestions: ['l', 's'],
  }),
};

export function isLinearizable(consistency: string): boolean {
  if (consistency !== 'l' && consistency !== 's')
    throw new ExitError(
      EXIT.badFeature,
      `unknown consistency flag ${JSON.stringify(consistency)}: expected l or s`,
    );
  return consistency === 'l';
}

/** Returns the argument of a command that takes one; otherwise fails with the message. */
export function onlyArgument({ args: [text, ...more] }: Invocation, message: string): string {
  if (text === undefined || more.length > 0) throw badArguments(message);
  return text;
}

/**
 * Whether the command line has a flag that etcdctl lacks. No script for etcdctl has one, so the arguments may then be
 * checked more strictly. `shared` are the flags of etcdctl's command.
 */
export function hasOwnFlag({ given }: GivenFlags, shared: FlagSet): boolean {
  return given.keys().some((name) => !(name in shared || name in ETCDCTL_FLAGS));
}

/** Parses a lease ID in hex. The error message begins with `messagePrefix`. */
export function parseLeaseId(text: string, messagePrefix = 'bad lease ID arg'): bigint {
  const [, sign, digits] = /^([+-]?)([0-9a-f]+)$/i.exec(text) ?? [];
  const invalid = (reason: string) =>
    badArguments(
      `${messagePrefix} (strconv.ParseInt: parsing ${JSON.stringify(text)}: ${reason}), expecting ID in Hex`,
    );
  if (digits === undefined) throw invalid('invalid syntax');
  const id = BigInt(`0x${digits}`) * (sign === '-' ? -1n : 1n);
  if (id !== BigInt.asIntN(64, id)) throw invalid('value out of range');
  return id;
}

export function utf8(text: string): Buffer {
  return Buffer.from(text, 'utf8');
}

/** Parses the optional revision argument of the command `name`. */
export function revisionArgument({ args: [text, ...more] }: Invocation, name: string): number | undefined {
  if (more.length > 0) throw badArguments(`${name} takes one revision`);
  if (text === undefined) return undefined;
  const revision = parseInteger(text);
  if (revision !== undefined && revision >= 1) return revision;
  throw badArguments(`${name}: ${JSON.stringify(text)} is not a revision: expected a number from 1 on`);
}
