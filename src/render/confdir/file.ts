import { fromEnvironment } from './environment.js';
import { joinKey } from './keys.js';
import { readProbe, textsWithEnvironment } from './recipes/probe.js';
import {
  readGroup,
  readPrefix,
  readResource,
  readSensitive,
  readSubtrees,
  type Surroundings,
} from './resource.js';
import { Fields, openDocument } from './toml/fields.js';
import type { TomlTable } from './toml/parse.js';
import {
  type Generation,
  type Hook,
  NOTHING_DEFINED,
  type Problem,
  type Register,
  type Resource,
} from './types.js';

/** Parses one file of conf.d. If it has an error, only its problems are returned. Never throws. */
export function readFile(bytes: Buffer, around: Surroundings): Generation {
  const problems: Problem[] = [];
  const document = openDocument(bytes, around.file, problems);
  if (document === undefined) return { ...NOTHING_DEFINED, problems };
  const { root, table } = document;
  const resources = [
    ...readTemplates(root, table, around),
    ...root.tables('group').flatMap((fields, at) => readGroup(fields, at + 1, around)),
  ];
  const hooks = root.tables('hook').map((fields, at) => readHook(fields, at + 1, around));
  const registers = root.tables('register').map((fields, at) => readRegister(fields, at + 1, around));
  root.rejectUnknown((key) => {
    if (key === 'backend') return 'all resources use the same backend: run a second confetd for another one';
    // Keys of [template] are often written at the top of a file by mistake.
    const isOfTemplate = Fields.isReadBy((fields) => readResource(fields, around), key);
    return isOfTemplate ? 'it belongs under a line [template]' : undefined;
  });
  if (Object.keys(table).length === 0) {
    const message =
      'the file defines nothing: write a [template] with src and dest, a [[hook]] with a command, or a [[register]] with a key and a value';
    problems.push({ severity: 'warning', file: around.file, line: 1, column: 1, message });
  }
  if (problems.some(({ severity }) => severity === 'error')) return { ...NOTHING_DEFINED, problems };
  return {
    resources: resources.filter((resource) => resource !== undefined),
    hooks: hooks.filter((hook) => hook !== undefined),
    registers: registers.filter((register) => register !== undefined),
    problems,
  };
}

/** Reads a `[template]` table, or any number of `[[template]]` tables. */
function readTemplates(root: Fields, table: TomlTable, around: Surroundings): (Resource | undefined)[] {
  if (!Array.isArray(table.template)) {
    const template = root.table('template', '{ src = "…", dest = "…" }');
    return template === undefined ? [] : [readResource(template, around)];
  }
  const templates = root.tables('template');
  const name = (at: number): string => (templates.length === 1 ? around.name : `${around.name}#${at + 1}`);
  return templates.map((fields, at) => readResource(fields, around, name(at)));
}

const DEFAULT_HOOK_TIMEOUT_MS = 60_000;

/** Reads a `[[hook]]`. `number` is its position in the file, from 1. Returns undefined if it has no command. */
export function readHook(fields: Fields, number: number, around: Surroundings): Hook | undefined {
  const { prefix, subtrees } = readSubtrees(fields, around);
  const command = fields.command('command');
  fields.require('command', 'command = "…" under [[hook]]');
  const timeoutMs = fields.duration('timeout') ?? DEFAULT_HOOK_TIMEOUT_MS;
  const sensitive = readSensitive(fields, around) ?? false;
  fields.rejectUnknown();
  if (command === undefined) return undefined;
  return {
    name: `${around.name}#${number}`,
    position: fields.position,
    prefix,
    subtrees,
    command,
    timeoutMs,
    sensitive,
  };
}

const DEFAULT_TTL_MS = 10_000;
const DEFAULT_PROBE_INTERVAL_MS = 2_000;
const MIN_PROBE_INTERVAL_MS = 100;
/** Shorter than for a resource, so that a service that hangs is removed soon. */
const DEFAULT_PROBE_TIMEOUT_MS = 2_000;

/** Reads a `[[register]]`. `number` is its position in the file, from 1. Returns undefined if a key is missing. */
export function readRegister(fields: Fields, number: number, around: Surroundings): Register | undefined {
  const { env } = around;
  const prefix = readPrefix(fields, around);
  const key = fromEnvironment(fields, 'key', fields.name('key'), env);
  fields.require('key', 'key = "/services/web/a" under [[register]]');
  const value = fromEnvironment(fields, 'value', fields.name('value'), env);
  fields.require('value', 'value = "10.0.0.5:8001" under [[register]]');
  const ttlMs = fields.duration('ttl') ?? DEFAULT_TTL_MS;
  const checkIntervalMs = fields.duration('probe_interval') ?? DEFAULT_PROBE_INTERVAL_MS;
  if (checkIntervalMs < MIN_PROBE_INTERVAL_MS)
    fields.error('probe_interval', 'probe_interval is too short: expected at least "100ms"');
  const probe = readProbe(fields, textsWithEnvironment(env), DEFAULT_PROBE_TIMEOUT_MS);
  fields.rejectUnknown();
  if (key === undefined || value === undefined) return undefined;
  return {
    name: `${around.name}#${number}`,
    position: fields.position,
    key: joinKey(prefix, key),
    value,
    // Leases count whole seconds.
    ttl: Math.ceil(ttlMs / 1_000),
    probe,
    checkIntervalMs,
  };
}
