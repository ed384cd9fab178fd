import { define, type FunctionContext, FunctionError } from '../function.js';
import { ask } from './network.js';

/** Functions for environment variables and files. */
export const environmentFunctions = [
  // As in confd, the default also replaces an empty value.
  define(
    'getenv',
    ['text', 'text?'],
    'text',
    ({ env }, name, fallback = '') => variable(env, name) || fallback,
  ),
  define('mustEnv', ['text'], 'text', ({ env }, name) => {
    const value = variable(env, name);
    if (!value) throw new FunctionError(`required environment variable ${name} is empty`);
    return value;
  }),
  // Unlike with getenv, the default doesn't replace an empty value.
  define(
    'envOrDefault',
    ['text', 'text'],
    'text',
    ({ env }, name, fallback) => variable(env, name) ?? fallback,
  ),
  define('fileExists', ['text'], 'boolean', (context, path) =>
    ask<'file-exists'>(context, { type: 'file-exists', path }, false),
  ),
  define('file', ['text'], 'text', (context, path) =>
    ask<'file'>(context, { type: 'file', path }, '', { isRequired: true }),
  ),
  define('include', ['text', 'any?'], 'text', (context, name, data) => context.include(name, data)),
  // consul-template's name for this function; in Go templates both names also find the file's own {{define}}s.
  define('executeTemplate', ['text', 'any?'], 'text', (context, name, data) => context.include(name, data)),
];

function variable(env: FunctionContext['env'], name: string): string | undefined {
  return Object.hasOwn(env, name) ? env[name] : undefined;
}
