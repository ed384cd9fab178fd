// Entry point of the npm package; api.d.ts documents it. It runs in other people's processes, so it must not print,
// handle signals or leave anything running.

import { basename, dirname, extname, posix, resolve } from 'node:path';
import { EnvSource, flatten, LocalRevisions, Mirror } from '../../backends/index.ts';
import { codeOf, messageOf, positionOf } from '../../lib/index.ts';
import { silentLog } from '../../lib/io/index.ts';
import { NodeClock } from '../../lib/node/index.ts';
import { SYNTAXES } from '../../lib/syntax/index.ts';
import { areDelimiters, BUILT_IN_DEFAULTS, syntaxOfTemplate } from '../../render/confdir/index.ts';
import {
  compileWith,
  environmentOf,
  HelperDirectory,
  LOOKUP_TIMEOUT_MS,
  MirrorView,
  type RenderDeps,
  TextDisk,
} from '../../render/index.ts';
import { validateConfdir } from '../../render/preview/index.ts';
import { type Helpers, renderWithLookups, type TemplateDisk } from '../../templates/index.ts';
import { renderDeps } from '../adapters/render-deps.ts';
import type * as api from './api.d.ts';

/** What `typeof` says of each option. */
type OptionTypes<Options> = Readonly<Record<keyof Options, 'string' | 'object' | 'function'>>;

const INPUT_OPTIONS: OptionTypes<api.RenderInput> = {
  keys: 'object',
  env: 'object',
  delimiters: 'object',
  syntax: 'string',
  helpers: 'string',
  item: 'string',
  onWarning: 'function',
};
const TEXT_OPTIONS = { text: 'string', language: 'string', ...INPUT_OPTIONS };
const FILE_OPTIONS = { file: 'string', directory: 'string', ...INPUT_OPTIONS };
const VALIDATE_OPTIONS: OptionTypes<api.ValidateOptions> = { env: 'object' };

export const render: typeof api.render = async (options) => {
  const { path, directory, disk } = locateTemplate(options);
  checkOptions(options, options.file === undefined ? TEXT_OPTIONS : FILE_OPTIONS);
  const keys = new MirrorView(await mirrorOf(options), { prefix: '', subtrees: [''] });
  const item =
    options.item === undefined
      ? undefined
      : { of: '', key: options.item, name: posix.basename(options.item) };
  const clock = new NodeClock();
  const deps = renderDeps(clock, silentLog);
  const engine = await deps.engine(extname(path), disk);
  if (engine === undefined) throw new TypeError(`${path}: name a Handlebars template *.hbs`);
  const { delimiters, syntax } = options;
  if (syntax !== undefined && !SYNTAXES.includes(syntax))
    throw new TypeError(`syntax must be one of ${SYNTAXES.join(', ')}`);
  if (delimiters !== undefined && (engine.extension === '.hbs' || !areDelimiters(delimiters)))
    throw new TypeError(
      "delimiters are only for Go templates: two texts without spaces, such as ['[[', ']]']",
    );
  try {
    const helpers = options.helpers === undefined ? undefined : await readHelpers(options.helpers, deps);
    const template = await compileWith(helpers, engine, path, directory, { delimiters });
    // There is no memory budget: it would count the heap of the whole process, and force garbage collections in it.
    const context = {
      keys,
      env: environmentOf({ item }, options.env ?? deps.env),
      src: posix.relative(directory, path),
      dest: '',
      syntax: syntax === undefined ? syntaxOfTemplate(path) : { name: syntax, reason: 'it is set' },
      ...(item && { item }),
      nowMs: clock.wallMs(),
      deadlineMs: clock.monotonicMs() + BUILT_IN_DEFAULTS.renderTimeoutMs,
      maxBytes: BUILT_IN_DEFAULTS.maxOutputBytes,
      monotonicMs: () => clock.monotonicMs(),
    };
    const limits = { clock, timeoutMs: LOOKUP_TIMEOUT_MS };
    const {
      text,
      warnings,
      mistakes = [],
    } = await renderWithLookups(template, context, deps.resolver, limits);
    for (const warning of [...warnings, ...mistakes]) options.onWarning?.(warning);
    return text;
  } catch (error) {
    throw codeOf(error) === 'template' ? new TemplateError(error, path) : error;
  }
};

export const validate: typeof api.validate = async (confdir, options = {}) => {
  checkOptions(options, VALIDATE_OPTIONS);
  const { env = process.env } = options;
  const { problems } = await validateConfdir({
    deps: { ...renderDeps(new NodeClock(), silentLog), env },
    confdir: resolve(confdir),
    loadOptions: { env },
    resourceFile: undefined,
    checksDests: false,
    checkBackend: undefined,
    outputChecks: [],
  });
  return problems.map(({ severity, file, line, column, message }) => ({
    severity,
    file,
    line,
    column,
    message,
  }));
};

async function readHelpers(directory: string, deps: RenderDeps): Promise<Helpers> {
  const helpers = await new HelperDirectory(resolve(directory), deps).current(
    BUILT_IN_DEFAULTS.renderTimeoutMs,
  );
  if (helpers === undefined)
    throw new TypeError(`helpers: expected a directory with *.js or *.cjs files: ${directory}`);
  const [error] = helpers.errors;
  if (error !== undefined) throw error;
  return helpers;
}

export class TemplateError extends Error implements api.TemplateError {
  override readonly name = 'TemplateError';
  readonly file: string;
  readonly line: number;
  readonly column: number;

  constructor(error: unknown, path: string) {
    super(messageOf(error));
    const { file = path, line = 0, column = 0 } = positionOf(error) ?? {};
    // Go templates name a file by its base name.
    this.file = file === basename(path) ? path : file;
    this.line = line;
    this.column = column;
  }
}

/** @throws TypeError for an option that would have no effect, or has the wrong type. Undefined counts as not given. */
function checkOptions(options: object, types: Readonly<Record<string, string>>): void {
  const names = Object.keys(types).join(', ');
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`expected an object with the options ${names}`);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue;
    if (!Object.hasOwn(types, name))
      throw new TypeError(`the option ${name} has no effect here: expected only ${names}`);
    if (typeof value !== types[name])
      throw new TypeError(`${name} must be of the type ${types[name]}, not ${typeof value}`);
  }
}

/** A text becomes the only file of a disk in memory. The checks are for callers without types. */
function locateTemplate(options: api.RenderOptions): {
  path: string;
  directory: string;
  disk?: TemplateDisk;
} {
  if (typeof options?.file === 'string' && options.text === undefined) {
    const path = resolve(options.file);
    return { path, directory: resolve(options.directory ?? dirname(path)) };
  }
  if (typeof options?.text !== 'string' || options.file !== undefined)
    throw new TypeError("expected either a text or a file, as in render({ file: 'app.hbs', keys })");
  const { text, language = 'handlebars' } = options;
  if (language !== 'handlebars' && language !== 'go')
    throw new TypeError("language must be 'handlebars' or 'go'");
  const path = language === 'go' ? 'template.tmpl' : 'template.hbs';
  return { path, directory: '.', disk: new TextDisk(new Map([[path, text]])) };
}

async function mirrorOf({ keys, env }: api.RenderInput): Promise<Mirror> {
  if (keys === undefined && env !== undefined) return new Mirror(await new EnvSource(env).load(['']));
  const values = new Map<string, string>();
  try {
    flatten(keys, values);
  } catch (error) {
    throw new TypeError(`keys: ${messageOf(error)}`);
  }
  const revisions = new LocalRevisions('library');
  revisions.update(values);
  return new Mirror(revisions.snapshot());
}
