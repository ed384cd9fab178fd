// The backends of confd and its forks that confetd lacks. They are known so that an error says so instead of suggesting
// a typo.
import { describeOrigin, type FlagSet, flag, type Settings } from '../lib/flags/index.ts';
import { ConfetdError } from '../lib/index.ts';

export const UNSUPPORTED_BACKENDS: readonly string[] = [
  'acm',
  'dynamodb',
  'imds',
  'metad',
  'rancher',
  'secretsmanager',
  'ssm',
  'stackengine',
  'zookeeper',
];

const hidden = true;
const unsupported = (backend: string) => `unsupported, because confetd has no backend ${backend}`;

export const UNSUPPORTED_BACKEND_FLAGS = {
  table: flag.string(unsupported('dynamodb'), { hidden }),
  'acm-export-private-key': flag.boolean(unsupported('acm'), { hidden }),
  'secretsmanager-version-stage': flag.string(unsupported('secretsmanager'), { hidden }),
  'secretsmanager-no-flatten': flag.boolean(unsupported('secretsmanager'), { hidden }),
  'imds-cache-ttl': flag.string(unsupported('imds'), { hidden }),
} satisfies FlagSet;

/**
 * Returns a warning for each of these flags that a file or the environment sets, which often serve several command
 * lines.
 * @throws `config` if the command line sets one, and instead of a warning if `isStrict`.
 */
export function checkUnsupportedBackendFlags(
  { values, origins }: Pick<Settings<typeof UNSUPPORTED_BACKEND_FLAGS>, 'values' | 'origins'>,
  isStrict: boolean,
): readonly string[] {
  const names = Object.keys(UNSUPPORTED_BACKEND_FLAGS) as (keyof typeof UNSUPPORTED_BACKEND_FLAGS)[];
  // An empty value only holds a place, as in `-table="$TABLE"`.
  const given = names.filter((name) => values[name] !== UNSUPPORTED_BACKEND_FLAGS[name].default);
  return given.map((name) => {
    const message = `${describeOrigin(name, origins[name])} is ${UNSUPPORTED_BACKEND_FLAGS[name].usage}: remove it`;
    if (isStrict || origins[name] === 'flag') throw new ConfetdError('config', message);
    return message;
  });
}
