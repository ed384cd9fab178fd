// What the words of a server's line stand for: the values of variables, and the content of files such as a CA's.
import { hash } from 'node:crypto';
import { basename, dirname, isAbsolute } from 'node:path';
import { mapConcurrently } from '../../../../lib/index.ts';
import { argumentOf, decode } from '../../../../lib/syntax/index.ts';
import type { OsFiles } from '../../../os/operating-system.ts';
import type { FileChange } from '../../../types.ts';
import { type HaproxyConfiguration, STAT_CONCURRENCY } from './configuration.ts';
import { findDirectives, memoize, type Section, sectionsIn } from './document.ts';

/** The keywords that a file follows with which a server is reached or checked. */
const BEFORE_PATH = /^(?:ca-file|crl-file|crt|key|command)$/;
/** The lines that may have such a keyword. */
const WITH_PATH = /^(?:server|server-template|default-server|load|external-check)$/;
const VARIABLE = /\$\{?(\w+)/g;
const ASSIGNMENT = /(?<=^[ \t]*(?:export )?)\w+=.*/gm;
/** What distinguishes the files of one certificate, such as its key. */
const EXTENSIONS = /(?:\.(?:crt|rsa|dsa|ecdsa|key|issuer))+$/;

/** Returns a text that differs between the versions if something differs that the words refer to. */
export type Meaning = (words: readonly string[]) => string;

export interface Dependencies extends Readonly<Record<'before' | 'after', Meaning>> {
  /** Whether a changed file that is no configuration may matter to a server. */
  readonly hasChangedFile: boolean;
}

/** A path that is relative or has a variable is compared by its last part, so that no dependency is missed. */
export async function findDependencies(
  configuration: HaproxyConfiguration,
  changes: readonly FileChange[],
  files: Pick<OsFiles, 'identify'>,
): Promise<Dependencies> {
  const { before, after, invocation } = configuration;
  const sources = new Set([...before, ...after].map(({ change }) => change));
  const data = changes.filter(
    (file) => !sources.has(file) && !(file.after && file.before?.equals(file.after)),
  );
  const sections = data.length === 0 ? [] : sectionsIn(after);
  const named = [...new Set(sections.flatMap(pathsIn))];
  const idOf = async (path: string) => (await files.identify(path))?.id;
  const located = await mapConcurrently(
    named.length === 0 ? [] : data,
    STAT_CONCURRENCY,
    async ({ dest }) => ({
      // A path may name the directory of the file.
      ids: [await idOf(dest), await idOf(dirname(dest))],
      dest,
    }),
  );
  const changed = new Set<string>();
  await mapConcurrently(named, STAT_CONCURRENCY, async (word) => {
    const path = decode(word);
    const id = isAbsolute(path) ? await idOf(invocation.root + path) : undefined;
    const stem = (name: string): string => (id === undefined ? basename(name) : name).replace(EXTENSIONS, '');
    const isChanged = located.some(
      ({ dest, ids }) =>
        stem(dest) === stem(path) ||
        (id === undefined ? basename(dirname(dest)) === basename(path) : ids.includes(id)),
    );
    if (isChanged) changed.add(word);
  });

  const assigned = new Set(data.flatMap(changedAssignments));

  const meaningIn = (version: 'before' | 'after'): Meaning => {
    const lines = findDirectives(configuration[version], ['setenv', 'presetenv', 'unsetenv', 'load']);
    /** By variable or by name in a `crt-store`, the words that define it. */
    const definitions = new Map<string, string[]>();
    for (const { line } of lines) {
      const { words } = line;
      const names =
        words[0] === 'load'
          ? words.filter((_, at) => /^(?:crt|alias)$/.test(words[at - 1] ?? '')).map((name) => basename(name))
          : words.slice(1, words[0] === 'unsetenv' ? undefined : 2);
      for (const name of names) definitions.set(name, [...(definitions.get(name) ?? []), ...words]);
    }
    return (words) => {
      const certificate = argumentOf(words, 'crt');
      const all = new Set(words);
      const found: string[] = [];
      // The iteration also visits the words that it adds, each of them once.
      for (const word of all) {
        if (version === 'after' && changed.has(word)) found.push(`changed ${word}`);
        const variables = word.includes('$') ? [...word.matchAll(VARIABLE)].map(([, name = '']) => name) : [];
        for (const name of word === certificate ? [...variables, basename(word)] : variables) {
          const definition = definitions.get(name) ?? [];
          found.push(...definition);
          if (version === 'after' && assigned.has(name)) found.push(`changed ${name}`);
          for (const other of definition) all.add(other);
        }
      }
      return found.length === 0 ? '' : hash('sha256', found.join(' '));
    };
  };
  return {
    before: meaningIn('before'),
    after: meaningIn('after'),
    hasChangedFile: changed.size + assigned.size > 0,
  };
}

/** The variables that get other values if a file is one of the environment, as that of a unit is. */
function changedAssignments({ role, before, after }: FileChange): readonly string[] {
  if (role !== 'fragment') return [];
  const [old, next] = [before, after].map((content) => new Set(content?.toString().match(ASSIGNMENT)));
  const differing = [...(old ?? []), ...(next ?? [])].filter((line) => old?.has(line) !== next?.has(line));
  return differing.map((line) => line.slice(0, line.indexOf('=')));
}

/** The value of a variable may be a path too. */
const pathsIn = memoize(({ lines }: Section): readonly string[] =>
  lines.flatMap(({ words }) => {
    const [keyword = ''] = words;
    if (keyword === 'setenv' || keyword === 'presetenv') return words.slice(2);
    return WITH_PATH.test(keyword) ? words.filter((_, at) => BEFORE_PATH.test(words[at - 1] ?? '')) : [];
  }),
);
