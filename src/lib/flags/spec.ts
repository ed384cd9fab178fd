interface BaseFlag {
  readonly usage: string;
  /** The section of the help that lists the flag, if the help has sections. */
  readonly heading?: string;
  /** One-letter form, such as `-w` for `--write-out`. */
  readonly short?: string;
  /** Alternative names of the flag, also in the environment and in a configuration file. */
  readonly aliases?: readonly string[];
  /**
   * The names of the same flag in the other program. They count only on the command line: a variable such as
   * ETCD_ENDPOINTS is often set for other software.
   */
  readonly synonyms?: readonly string[];
  /** Values for shell completion. */
  readonly suggestions?: readonly string[];
  /** Whether the usage text omits the flag. */
  readonly hidden?: boolean;
}

interface StringFlag extends BaseFlag {
  readonly kind: 'string';
  readonly default: string;
  readonly oneOf?: readonly string[];
  /** Value used when the flag isn't followed by one of `oneOf`; this makes its value optional. */
  readonly bare?: string;
  /** Maps the other program's name of a value to the value. */
  readonly valueSynonyms?: ReadonlyMap<string, string>;
}

interface BooleanFlag extends BaseFlag {
  readonly kind: 'boolean';
  /**
   * Whether the flag makes the program do something else and exit, like --version. No variable sets it: one such as
   * CONFD_VERSION is meant for something else.
   */
  readonly isAction?: boolean;
  readonly default: boolean;
}

interface IntegerFlag extends BaseFlag {
  readonly kind: 'integer';
  readonly default: number;
  readonly min?: number;
  readonly max?: number;
}

interface DurationFlag extends BaseFlag {
  readonly kind: 'duration';
  /** Milliseconds. */
  readonly default: number;
  /** Unit of a bare number; without it, the value must have a unit. */
  readonly bareUnit?: 'ms' | 's';
}

/** May be given several times, and each time with several separated values. */
interface ListFlag extends BaseFlag {
  readonly kind: 'list';
  readonly default: readonly string[];
  readonly separator?: string;
  /** Whether only the last occurrence of the flag counts. */
  readonly lastWins?: boolean;
  /** Whether an empty text is the empty list, also in a variable, which otherwise counts as unset if it is empty. */
  readonly mayBeEmpty?: boolean;
}

/** Declaration of one flag. */
export type FlagSpec = StringFlag | BooleanFlag | IntegerFlag | DurationFlag | ListFlag;

export type FlagSet = Readonly<Record<string, FlagSpec>>;

type Options<Flag extends FlagSpec> = Partial<Omit<Flag, 'kind' | 'usage'>>;

function ofKind<Flag extends FlagSpec>(kind: Flag['kind'], empty: Flag['default']) {
  return (usage: string, options?: Options<Flag>) => ({ kind, default: empty, usage, ...options }) as Flag;
}

const duration = ofKind<DurationFlag>('duration', 0);
const list = ofKind<ListFlag>('list', []);

/**
 * Functions that declare a flag, given its usage text. Unless `options` say otherwise, the default is empty, false or
 * 0.
 */
export const flag = {
  string: ofKind<StringFlag>('string', ''),
  boolean: ofKind<BooleanFlag>('boolean', false),
  integer: ofKind<IntegerFlag>('integer', 0),
  duration,
  /** A duration; a number without a unit is in seconds, and so is `value`, the default. */
  seconds: (usage: string, value = 0, options?: Options<DurationFlag>): DurationFlag =>
    duration(usage, { bareUnit: 's', default: value * 1_000, ...options }),
  /** A duration; a number without a unit is in milliseconds. */
  milliseconds: (usage: string, value = 0, options?: Options<DurationFlag>): DurationFlag =>
    duration(usage, { bareUnit: 'ms', default: value, ...options }),
  list,
  /** Comma-separated values. When the flag is repeated, only the last occurrence counts, as with etcd's URL flags. */
  values: (usage: string, options?: Options<ListFlag>): ListFlag =>
    list(usage, { separator: ',', lastWins: true, ...options }),
};
