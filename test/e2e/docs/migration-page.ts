import { parse as parseToml } from '@iarna/toml';
import { parse as parseYaml } from 'yaml';
import { type Fence, fencesOf } from './resource-page.ts';

/** One example in test/support/fixtures/confd-examples.md: its input files and keys, its command and its output files. */
export interface Example {
  readonly title: string;
  /** File contents by path, under {@link HERE}. */
  readonly files: Readonly<Record<string, string>>;
  /** The contents of the store. */
  readonly keys: ReadonlyMap<string, string>;
  /** The command line, which calls `confd`. */
  readonly command: string;
  readonly exitCode: number;
  readonly outputs: readonly Output[];
}

export interface Output {
  readonly path: string;
  readonly text: string;
  readonly mode: number | undefined;
  /** The template that renders the file; undefined if the file is left unchanged or written by a command. */
  readonly template: string | undefined;
}

/** The root directory of the examples. */
export const HERE = '/srv';

interface Template {
  readonly src: string;
  readonly dest: string;
  readonly prefix?: string;
  readonly keys: readonly string[];
}

export function parseExamples(markdown: string): readonly Example[] {
  const [, ...sections] = markdown.slice(markdown.indexOf('## Examples')).split(/^### /m);
  return sections.map((section) => parseExample(section.split('\n')[0] ?? '', fencesOf(section)));
}

function parseExample(title: string, fences: readonly Fence[]): Example {
  const files = Object.fromEntries(
    fences.filter(({ info }) => info.startsWith(`${HERE}/`)).map(({ info, text }) => [info, text]),
  );
  const command = fences.find(({ language }) => language === 'sh');
  if (command === undefined) throw new Error(`${title}: nothing is typed`);
  const resources = parseResources(files);
  return {
    title,
    files,
    keys: new Map(lines(fences.find(({ info }) => info === 'keys')?.text ?? '').map(parsePair)),
    command: command.text.trim(),
    exitCode: Number(/^exit (\d+)$/.exec(command.info)?.[1] ?? 0),
    outputs: fences.flatMap(({ info, text }) => {
      const [, verb, path, mode] = /^(makes|leaves) (\S+)(?: mode (\d+))?$/.exec(info) ?? [];
      if (path === undefined) return [];
      const made = verb === 'makes' ? resources.find(({ dest }) => dest === path) : undefined;
      return [
        { path, text, mode: mode === undefined ? undefined : Number.parseInt(mode, 8), template: made?.src },
      ];
    }),
  };
}

function lines(text: string): readonly string[] {
  return text.split('\n').filter((line) => line !== '');
}

function parsePair(line: string): [string, string] {
  const at = line.indexOf(' ');
  return [line.slice(0, at), line.slice(at + 1)];
}

function parseResources(files: Example['files']): readonly Template[] {
  return Object.entries(files)
    .filter(([path]) => path.startsWith(`${HERE}/confd/conf.d/`))
    .map(([, text]) => parseToml(text).template as unknown as Template);
}

/**
 * Computes the input of an output's template from confd's rules alone: the backend's keys under the resource's prefix
 * and keys, with the prefix removed, and the environment variables of the command.
 */
export function templateInput(
  directory: Example,
  { path }: Output,
): { readonly keys: Readonly<Record<string, string>>; readonly env: Readonly<Record<string, string>> } {
  const resource = parseResources(directory.files).find(({ dest }) => dest === path);
  if (resource === undefined) throw new Error(`nothing makes ${path}`);
  const env = Object.fromEntries(
    [...directory.command.matchAll(/(?:^|\s)([A-Z_]+)=(\S*)(?=\s)/g)].map(([, name = '', value = '']) => [
      name,
      value,
    ]),
  );
  const config = Object.entries(directory.files).find(([file]) => file.endsWith('/confd.toml'))?.[1] ?? '';
  const global = / -prefix (\S+)/.exec(directory.command)?.[1] ?? /^prefix = "(.*)"$/m.exec(config)?.[1];
  const prefix = clean(`/${global ?? resource.prefix ?? ''}`);
  const subtrees = resource.keys.map((key) => clean(`${prefix}/${key}`));
  const keys: Record<string, string> = {};
  for (const [key, value] of backendKeys(directory, env)) {
    if (subtrees.some((subtree) => subtree === '' || key === subtree || key.startsWith(`${subtree}/`)))
      keys[key.slice(prefix.length)] = value;
  }
  return { keys, env };
}

/** Collapses repeated slashes and removes a trailing one. */
function clean(key: string): string {
  return key.replace(/\/+/g, '/').replace(/\/$/, '');
}

function backendKeys(directory: Example, env: Readonly<Record<string, string>>): ReadonlyMap<string, string> {
  if (directory.keys.size > 0) return directory.keys;
  const found = new Map<string, string>();
  if (/ -backend env /.test(directory.command)) {
    for (const [name, value] of Object.entries(env))
      found.set(`/${name.toLowerCase().replaceAll('_', '/')}`, value);
    return found;
  }
  const named = [...directory.command.matchAll(/ -file (\S+)/g)].map(([, file = '']) => file);
  const data =
    named.length > 0 ? named : Object.keys(directory.files).filter((path) => /\/keys\.\w+$/.test(path));
  for (const path of data) flatten(parseYaml(directory.files[path] ?? ''), '', found);
  return found;
}

function flatten(value: unknown, key: string, into: Map<string, string>): void {
  if (value === null || value === undefined) return;
  if (typeof value === 'object') {
    for (const [name, child] of Object.entries(value)) flatten(child, `${key}/${name}`, into);
  } else if (typeof value === 'string') into.set(key, value);
  else into.set(key, JSON.stringify(value));
}
