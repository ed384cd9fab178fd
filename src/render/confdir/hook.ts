import { resolve } from 'node:path';
import type { CommandSpec } from '../../lib/subprocess/index.ts';
import { expandVariables, readExpanded } from './environment.ts';
import { readHookKeys } from './keys.ts';
import { readWait } from './reloading.ts';
import { type FileContext, sensitivityOf } from './resource.ts';
import { HOOK, PLAIN_HOOK } from './settings/declarations.ts';
import { readAll } from './settings/setting.ts';
import type { Fields } from './toml/fields.ts';
import type { Header, Hook, Webhook } from './types.ts';

/** A name and a value of RFC 9110, in ASCII. */
const HEADER = /^([\w!#$%&'*+.^`|~-]+):([\t -~]*)$/;
const FRAMING_HEADERS = ['content-length', 'transfer-encoding', 'connection', 'upgrade', 'expect'];
/** The environment variables that describe a single change, which a command with `batch = true` doesn't get. */
export const CHANGE_VARIABLES = [
  'CONFETD_KEY',
  'CONFETD_VALUE',
  'CONFETD_CHANGE',
  'CONFETD_PREVIOUS',
  'CONFETD_AUTHOR',
  'CONFETD_TIME',
  'CONFETD_MESSAGE',
  'ETCD_WATCH_KEY',
  'ETCD_WATCH_VALUE',
  'ETCD_WATCH_ACTION',
  'ETCD_WATCH_EVENT_TYPE',
  'ETCD_WATCH_REVISION',
  'ETCD_WATCH_MODIFIED_INDEX',
] as const;

export type ChangeVariable = (typeof CHANGE_VARIABLES)[number];

/** Reads a `[[hook]]`. `number` counts these tables in the file, from 1. Returns undefined if it has nothing to run. */
export function readHook(fields: Fields, number: number, context: FileContext): Hook | undefined {
  const keys = readHookKeys(fields, context);
  const command = HOOK.command.read(fields);
  const webhook = readWebhook(fields, context);
  if (!fields.has('url')) fields.require('command', 'command = "…" or url = "https://…" under [[hook]]');
  if (fields.has('command') && fields.has('url'))
    fields.error('url', 'a hook has either a command or a url: write a second [[hook]] for the other');
  const plain = readAll(fields, PLAIN_HOOK);
  const settings = {
    ...plain,
    sensitive: sensitivityOf(plain.sensitive, context),
    wait: readWait(fields, undefined),
  };
  if (command !== undefined) checkBatch(fields, command, settings);
  if (settings.onStart === 'run') checkOnStart(fields, settings);
  const onGap = readOnGap(fields, command, settings);
  const defaultName = `${context.name}#${number}`;
  const name = HOOK.name.read(fields) ?? defaultName;
  fields.rejectUnknown();
  const target = command ?? webhook;
  if (target === undefined) return undefined;
  return {
    name,
    defaultName,
    onGap,
    position: fields.position,
    ...keys,
    target,
    ...settings,
  };
}

/** Reports settings with which a command would miss changes, or run more often than its author expects. */
function checkBatch(
  fields: Fields,
  command: CommandSpec,
  { batch, wait }: Pick<Hook, 'batch' | 'wait'>,
): void {
  if (wait !== undefined && !fields.has('batch')) {
    const key = fields.has('wait') ? 'wait' : 'debounce';
    fields.error(
      key,
      `a command with ${key} must state batch: write batch = true for one run after the delay, or batch = false for one run for each change`,
    );
  }
  const words = wordsOf(command);
  const variable = CHANGE_VARIABLES.find((name) => words.includes(name));
  if (batch && variable !== undefined)
    fields.error(
      'command',
      `command uses ${variable}, which describes a single change and isn't set for a batch: write batch = false, or read the changes from standard input`,
    );
}

/**
 * A gap has no key, so a command that expects one could do harm, as `rm -rf "cache/$CONFETD_KEY"` would. It runs for a
 * gap only if its author has thought of that.
 */
function readOnGap(
  fields: Fields,
  command: CommandSpec | undefined,
  { batch }: Pick<Hook, 'batch'>,
): Hook['onGap'] {
  const onGap = HOOK.onGap.read(fields);
  if (command !== undefined && !batch)
    return onGap ?? (wordsOf(command).includes('CONFETD_GAP') ? 'run' : 'warn');
  if (onGap === 'skip' && (batch || fields.has('url')))
    fields.error(
      'on_gap',
      `on_gap = "skip" can't be used with ${batch ? 'batch = true' : 'url'}, which always gets gaps: remove on_gap`,
    );
  return 'run';
}

/** Whether a command would take an unset variable for its key. One that asks for gaps is prepared for that. */
export function needsKeyVariable(command: CommandSpec, { onGap }: Pick<Hook, 'onGap'>): boolean {
  return (
    onGap !== 'run' && wordsOf(command).some((word) => word === 'CONFETD_KEY' || word === 'ETCD_WATCH_KEY')
  );
}

function wordsOf(command: CommandSpec): readonly string[] {
  return [command].flat().join(' ').split(/\W+/);
}

/** The keys that exist restore the state of one host, which neither a receiver nor the other hosts lose with it. */
function checkOnStart(fields: Fields, { afterFiles, once }: Pick<Hook, 'afterFiles' | 'once'>): void {
  const conflicts = [
    [fields.has('url'), 'url', 'use a command, such as curl'],
    [afterFiles, 'after_files', 'remove after_files'],
    [once === 'cluster', 'once = "cluster"', 'remove once, so that each host runs the hook'],
  ] as const;
  for (const [isSet, setting, remedy] of conflicts)
    if (isSet)
      fields.error(
        'on_start',
        `on_start = "run" can't be used with ${setting}: remove on_start, or ${remedy}`,
      );
}

export function isWebhook(target: Hook['target']): target is Webhook {
  return typeof target === 'object' && 'url' in target;
}

/** Parses `Name: value`. If that fails, returns the end of a sentence that says why. It quotes no value. */
export function parseHeader(line: string): Header | string {
  const [, written, value = ''] = HEADER.exec(line.trim()) ?? [];
  const name = written?.toLowerCase();
  if (name === undefined) return 'is not a header: expected "Name: value", in ASCII and on one line';
  return FRAMING_HEADERS.includes(name) ? `is ${name}, which can't be set: remove it` : [name, value.trim()];
}

/** The URL and the headers may contain secrets, so no problem quotes them. */
function readWebhook(fields: Fields, { env, cwd }: FileContext): Webhook | undefined {
  const written = HOOK.url.read(fields);
  const url = rejectTemplate(fields, 'url', 'url', written)
    ? undefined
    : expandVariables(fields, 'url', written, env);
  const lines = HOOK.headers.read(fields) ?? [];
  const headers = lines.flatMap((line, index) => {
    if (rejectTemplate(fields, 'headers', `headers[${index}]`, line)) return [];
    const expanded = expandVariables(fields, 'headers', line, env);
    const header = expanded === undefined ? undefined : parseHeader(expanded);
    if (typeof header === 'string') fields.error('headers', `headers[${index}] ${header}`);
    return typeof header === 'object' ? [header] : [];
  });
  const file = readExpanded(fields, HOOK.headersFile, env);
  for (const key of ['headers', 'headers_file'])
    if (fields.has(key) && !fields.has('url'))
      fields.error(key, `${key} requires a url: add one, or remove ${key}`);
  if (url === undefined) return undefined;
  if (!isHttpUrl(url))
    return fields.error(
      'url',
      'url is not valid: expected http://HOST/PATH or https://HOST/PATH, with special characters of a password percent-encoded',
    );
  return { url, headers, headersFile: file === undefined ? undefined : resolve(cwd, file) };
}

/** Reports a text that looks like a template, since its braces would be sent as they are. Returns whether it does. */
function rejectTemplate(fields: Fields, key: string, name: string, text = ''): boolean {
  const isTemplate = text.includes('{{');
  if (isTemplate)
    fields.error(
      key,
      `${name} contains {{, but isn't a template: have the receiver read the change from the body, or use a command, such as curl with $CONFETD_KEY`,
    );
  return isTemplate;
}

function isHttpUrl(text: string): boolean {
  try {
    const { protocol, username, password } = new URL(text);
    decodeURIComponent(`${username}:${password}`);
    return protocol === 'http:' || protocol === 'https:';
  } catch {
    return false;
  }
}
