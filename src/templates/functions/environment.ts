import { formatTimeLayout } from '../fmt/time.ts';
import { argument, define, type FunctionContext, FunctionError } from '../function.ts';
import { phrase } from '../phrase.ts';
import { Time } from '../values.ts';
import { requestLookup } from './network.ts';

/**
 * Functions that read the host's environment: variables, files, other templates and the time.
 * @section Files and environment
 */
export const environmentFunctions = [
  // As in confd, the default also replaces an empty value.
  /**
   * `getenv NAME DEFAULT`: The value of an environment variable, or the default if the variable is unset or empty.
   * @example getenv "REGION"
   */
  define(
    'getenv',
    ['string', 'string?'],
    'string',
    ({ env }, name, fallback = '') => readVariable(env, name) || fallback,
  ),
  /**
   * `env NAME`: Like `getenv` without a default.
   * @section Aliases
   * @example env "REGION"
   */
  define('env', ['string'], 'string', ({ env }, name) => readVariable(env, name) ?? ''),
  /**
   * `mustEnv NAME`: Like `getenv`, but fails if the variable is unset or empty.
   * @section Aliases
   * @example mustEnv "REGION"
   */
  define('mustEnv', ['string'], 'string', (context, name) => {
    const value = readVariable(context.env, name);
    if (value) return value;
    const missingVariable = argument(context, name);
    throw new FunctionError(phrase`required environment variable ${missingVariable} is empty`, {
      missingVariable,
    });
  }),
  /**
   * `envOrDefault NAME DEFAULT`: Like `getenv`, but returns the default only if the variable is unset.
   * @section Aliases
   * @example envOrDefault "NONE" "x"
   */
  define(
    'envOrDefault',
    ['string', 'string'],
    'string',
    ({ env }, name, fallback) => readVariable(env, name) ?? fallback,
  ),
  /**
   * `fileExists PATH`: Whether the path exists.
   * @example fileExists "/etc/none"
   */
  define('fileExists', ['string'], 'boolean', (context, path) =>
    requestLookup<'file-exists'>(context, { type: 'file-exists', path }, false),
  ),
  /**
   * `file PATH`: A file's content, read again every `--interval` and by `wait`. Refuses links that other accounts could have
   * placed.
   * @example file "/etc/region"
   */
  define('file', ['string'], 'string', (context, path) => {
    const content = requestLookup<'file'>(context, { type: 'file', path }, '', { isRequired: true });
    return typeof content === 'string' ? content : content.privateText;
  }),
  /**
   * `include NAME DATA`: Renders another file below `templates/`. The name must be a literal.
   * @example include "item" "shop"
   */
  define('include', ['string', 'any?'], 'string', (context, name, data) => context.include(name, data)),
  // consul-template's name for this function; in Go templates both names also find the file's own {{define}}s.
  /**
   * `executeTemplate NAME DATA`: Go only: renders a part that `define` has named.
   * @example {{define "a"}}x{{end}}{{executeTemplate "a"}}
   */
  define('executeTemplate', ['string', 'any?'], 'string', (context, name, data) =>
    context.include(name, data),
  ),
  // The time stays the same until a dependency of the template changes, so it causes no reload by itself.
  /**
   * `datetime LAYOUT`: The time. In Go, it has the methods `Format`, `String`, `Unix`, `UnixMilli`, `UnixNano`,
   * `Year`, `Month`, `Day`, `Weekday`, `YearDay`, `Hour`, `Minute`, `Second`, `Nanosecond`, `Add`, `AddDate`,
   * `After`, `Before`, `UTC` and `Local`.
   * @section Time
   * @example datetime "2006-01-02"
   */
  define('datetime', ['string?'], 'any', (context, layout) =>
    layout === undefined
      ? new Time(context.nowMs('datetime'))
      : formatTimeLayout(context.nowMs('datetime'), layout),
  ),
  /**
   * `timestamp LAYOUT`: The time in RFC 3339 format, or seconds for `"unix"`.
   * @section Time
   * @example timestamp
   */
  define('timestamp', ['string?'], 'string', (context, layout = '2006-01-02T15:04:05Z07:00') => {
    const nowMs = context.nowMs('timestamp');
    return layout === 'unix' ? String(Math.floor(nowMs / 1000)) : formatTimeLayout(nowMs, layout);
  }),
];

function readVariable(env: FunctionContext['env'], name: string): string | undefined {
  return Object.hasOwn(env, name) ? env[name] : undefined;
}
