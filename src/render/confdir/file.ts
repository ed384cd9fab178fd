import { expandVariables } from './environment.js';
import { readHook } from './hook.js';
import { joinKey, readPrefix } from './keys.js';
import { environmentReader, readProbe } from './recipes/probe.js';
import { type FileContext, readGroup, readResource } from './resource.js';
import { Fields, openDocument } from './toml/fields.js';
import type { TomlTable } from './toml/parse.js';
import { type Configuration, NO_DEFINITIONS, type Problem, type Register, type Resource } from './types.js';

const DEFAULT_TTL_MS = 10_000;
const DEFAULT_PROBE_INTERVAL_MS = 2_000;
const MIN_PROBE_INTERVAL_MS = 100;
/** Shorter than for a resource, so that the registered key of a hung service is removed soon. */
const DEFAULT_PROBE_TIMEOUT_MS = 2_000;

/** Parses one file of conf.d. If it has an error, only its problems are returned. Never throws. */
export function parseFile(bytes: Buffer, context: FileContext): Configuration {
  const problems: Problem[] = [];
  const document = openDocument(bytes, context.file, problems);
  if (document === undefined) return { ...NO_DEFINITIONS, problems };
  const { root, table } = document;
  const definitions = readDefinitions(root, table, context);
  root.rejectUnknown((key) => {
    if (key === 'backend') return 'all resources use the same backend: run a second confetd for another one';
    // Keys of [template] are often written at the top of a file by mistake.
    const isTemplateKey = Fields.isReadBy((fields) => readResource(fields, context), key);
    return isTemplateKey ? 'it belongs under a line [template]' : undefined;
  });
  if (Object.keys(table).length === 0) {
    const message =
      'the file defines nothing: write a [template] with src and dest, a [[hook]] with a command, or a [[register]] with a key and a value';
    problems.push({ severity: 'warning', file: context.file, line: 1, column: 1, message });
  }
  if (problems.some(({ severity }) => severity === 'error')) return { ...NO_DEFINITIONS, problems };
  return { ...definitions, problems };
}

/** Reads the tables at the top of a file. `table` has the values of `root`. */
export function readDefinitions(
  root: Fields,
  table: TomlTable,
  context: FileContext,
): Pick<Configuration, 'resources' | 'hooks' | 'registers'> {
  const resources = [
    ...readTemplates(root, table, context),
    ...root.tables('group').flatMap((fields, index) => readGroup(fields, index + 1, context)),
  ];
  const hooks = root.tables('hook').map((fields, index) => readHook(fields, index + 1, context));
  const registers = root.tables('register').map((fields, index) => readRegister(fields, index + 1, context));
  return {
    resources: resources.filter((resource) => resource !== undefined),
    hooks: hooks.filter((hook) => hook !== undefined),
    registers: registers.filter((register) => register !== undefined),
  };
}

/** Reads a `[template]` table, or any number of `[[template]]` tables. */
function readTemplates(root: Fields, table: TomlTable, context: FileContext): (Resource | undefined)[] {
  if (!Array.isArray(table.template)) {
    const template = root.table('template', '{ src = "…", dest = "…" }');
    return template === undefined ? [] : [readResource(template, context)];
  }
  const templates = root.tables('template');
  const name = (index: number): string =>
    templates.length === 1 ? context.name : `${context.name}#${index + 1}`;
  return templates.map((fields, index) => readResource(fields, context, name(index)));
}

/**
 * Reads a `[[register]]`. `number` counts these tables in the file, from 1. Returns undefined if `key` or `value` is
 * missing.
 */
function readRegister(fields: Fields, number: number, context: FileContext): Register | undefined {
  const { env } = context;
  const prefix = readPrefix(fields, context);
  const key = expandVariables(fields, 'key', fields.nonEmptyString('key'), env);
  fields.require('key', 'key = "/services/web/a" under [[register]]');
  const value = expandVariables(fields, 'value', fields.nonEmptyString('value'), env);
  fields.require('value', 'value = "10.0.0.5:8001" under [[register]]');
  const ttlMs = fields.duration('ttl') ?? DEFAULT_TTL_MS;
  const checkIntervalMs = fields.duration('probe_interval') ?? DEFAULT_PROBE_INTERVAL_MS;
  if (checkIntervalMs < MIN_PROBE_INTERVAL_MS)
    fields.error('probe_interval', 'probe_interval is too short: expected at least "100ms"');
  const probe = readProbe(fields, environmentReader(env), DEFAULT_PROBE_TIMEOUT_MS);
  fields.rejectUnknown();
  if (key === undefined || value === undefined) return undefined;
  return {
    name: `${context.name}#${number}`,
    position: fields.position,
    key: joinKey(prefix, key),
    value,
    // Leases count whole seconds.
    ttl: Math.ceil(ttlMs / 1_000),
    probe,
    checkIntervalMs,
  };
}
