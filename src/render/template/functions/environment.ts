import { formatTimeLayout } from '../fmt/time.js';
import { define, type FunctionContext, FunctionError } from '../function.js';
import { Time } from '../values.js';
import { requestLookup } from './network.js';

/** Functions that read the host's environment: variables, files, other templates and the time. */
export const environmentFunctions = [
  // As in confd, the default also replaces an empty value.
  define(
    'getenv',
    ['string', 'string?'],
    'string',
    ({ env }, name, fallback = '') => readVariable(env, name) || fallback,
  ),
  define('env', ['string'], 'string', ({ env }, name) => readVariable(env, name) ?? ''),
  define('mustEnv', ['string'], 'string', ({ env }, name) => {
    const value = readVariable(env, name);
    if (!value) throw new FunctionError(`required environment variable ${name} is empty`);
    return value;
  }),
  // Unlike with getenv, the default doesn't replace an empty value.
  define(
    'envOrDefault',
    ['string', 'string'],
    'string',
    ({ env }, name, fallback) => readVariable(env, name) ?? fallback,
  ),
  define('fileExists', ['string'], 'boolean', (context, path) =>
    requestLookup<'file-exists'>(context, { type: 'file-exists', path }, false),
  ),
  define('file', ['string'], 'string', (context, path) =>
    requestLookup<'file'>(context, { type: 'file', path }, '', { isRequired: true }),
  ),
  define('include', ['string', 'any?'], 'string', (context, name, data) => context.include(name, data)),
  // consul-template's name for this function; in Go templates both names also find the file's own {{define}}s.
  define('executeTemplate', ['string', 'any?'], 'string', (context, name, data) =>
    context.include(name, data),
  ),
  // The time stays the same until a dependency of the template changes, so it causes no reload by itself.
  define('datetime', ['string?'], 'any', (context, layout) =>
    layout === undefined
      ? new Time(context.nowMs('datetime'))
      : formatTimeLayout(context.nowMs('datetime'), layout),
  ),
  define('timestamp', ['string?'], 'string', (context, layout = '2006-01-02T15:04:05Z07:00') => {
    const nowMs = context.nowMs('timestamp');
    return layout === 'unix' ? String(Math.floor(nowMs / 1000)) : formatTimeLayout(nowMs, layout);
  }),
];

function readVariable(env: FunctionContext['env'], name: string): string | undefined {
  return Object.hasOwn(env, name) ? env[name] : undefined;
}
