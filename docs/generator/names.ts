// The names that users' programs may rely on, from the definitions that the reference is generated from.
import { readdirSync, readFileSync } from 'node:fs';
import { API_2 } from '../../src/cli/confetctl/etcdctl-v2/registry.ts';
import { API_3 } from '../../src/cli/confetctl/registry.ts';
import { ExitError } from '../../src/cli/exit-error.ts';
import { DAEMON_FLAGS } from '../../src/config/flags.ts';
import type { FlagSet } from '../../src/lib/flags/spec.ts';
import { SUBCOMMANDS } from '../../src/main/subcommands.ts';
import { MESSAGES } from '../../src/proto/generated/descriptors.ts';
import { REASONS } from '../../src/render/model/reasons/table.ts';
import { DAEMON_REASONS } from '../../src/server/problems/reasons.ts';
import { goFunctions } from '../../src/templates/engines/gotemplate/functions.ts';
import { SETTINGS } from './conf.d/settings.ts';
import { confetdManual } from './manuals/confetd.ts';
import type { Block } from './manuals/manual.ts';
import { metricDefinitions } from './metrics.ts';

type Commands = Readonly<Record<string, { load(): Promise<{ readonly flags?: FlagSet }> }>>;

const REFERENCE = new URL('../reference/', import.meta.url);

/** Returns sorted lines of the form `KIND: NAME`, such as `flag: confetctl put --wait`. */
export async function documentedNames(): Promise<readonly string[]> {
  const { blocks } = await confetdManual('markdown');
  const namesByKind: Readonly<Record<string, readonly string[]>> = {
    flag: [
      ...flagNames('confetd', DAEMON_FLAGS),
      ...flagNames('confetctl', API_3.flags),
      ...flagNames('ETCDCTL_API=2 confetctl', API_2.flags),
      ...(await commandNames('confetd', SUBCOMMANDS)),
      ...(await commandNames('confetctl', API_3.commands)),
      ...(await commandNames('ETCDCTL_API=2 confetctl', API_2.commands)),
    ],
    setting: [
      ...SETTINGS.map(({ table, key }) => (table === 'root' ? key : `${table}.${key}`)),
      ...termsOf(blocks, 'A supervised command').map((key) => `exec.${key}`),
      ...firstColumns('key', ['recipes.md']).map((key) => `recipe ${key}`),
    ],
    variable: [...termsOf(blocks, 'Environment'), ...firstColumns('variable')],
    function: [...goFunctions.keys()],
    metric: metricDefinitions().flatMap(({ name, labelNames = [] }) => [
      name,
      ...labelNames.map((label) => `${name}{${label}}`),
    ]),
    reason: Object.keys({ ...REASONS, ...DAEMON_REASONS }),
    field: [...statusFields(), ...firstColumns('field')],
    export: libraryExports(),
  };
  const lines = Object.entries(namesByKind).flatMap(([kind, names]) =>
    names.map((name) => `${kind}: ${name}`),
  );
  return [...new Set(lines)].sort();
}

function flagNames(command: string, flags: FlagSet): readonly string[] {
  return Object.entries(flags).flatMap(([name, { short, aliases = [], synonyms = [] }]) => [
    ...[name, ...aliases, ...synonyms].map((long) => `${command} --${long}`),
    ...(short === undefined ? [] : [`${command} -${short}`]),
  ]);
}

/** The commands and their flags, without those that they share with the daemon. A command that only names its replacement doesn't count. */
async function commandNames(program: string, commands: Commands): Promise<readonly string[]> {
  const names: string[] = [];
  for (const [name, entry] of Object.entries(commands)) {
    try {
      const { flags = {} } = await entry.load();
      const own = Object.entries(flags).filter(
        ([, spec]) => !Object.values<object>(DAEMON_FLAGS).includes(spec),
      );
      names.push(`${program} ${name}`, ...flagNames(`${program} ${name}`, Object.fromEntries(own)));
    } catch (error) {
      if (!(error instanceof ExitError)) throw error;
    }
  }
  return names;
}

/** The terms that a section of a manual defines. */
function termsOf(blocks: readonly Block[], heading: string): readonly string[] {
  return blocks
    .flatMap((block) => (block.kind === 'section' && block.heading === heading ? block.blocks : []))
    .flatMap((block) => (block.kind === 'terms' ? block.rows : []))
    .flatMap(([term]) => term.split(', '));
}

/**
 * The names in the first column of each table with this heading, for the parts of the reference that are written by hand.
 * In a cell such as "`hosts[].name`, `.state`", the later names continue the first.
 */
function firstColumns(
  heading: string,
  pages: readonly string[] = readdirSync(REFERENCE).filter((name) => name.endsWith('.md')),
): readonly string[] {
  const tables = pages.flatMap((page) => readFileSync(new URL(page, REFERENCE), 'utf8').split('\n\n'));
  return tables
    .flatMap(
      (text) => new RegExp(`^\\| ${heading} \\|.*\\n\\|-.*\\n([^]*)`, 'm').exec(text)?.[1]?.split('\n') ?? [],
    )
    .flatMap((row) => {
      const names = Array.from(
        row.split('|')[1]?.matchAll(/`([^` ]+)[^`]*`/g) ?? [],
        ([, name = '']) => name,
      );
      const holder = names[0]?.replace(/\.[^.]*$/, '');
      return names.map((name) => (name.startsWith('.') ? holder + name : name));
    });
}

/** The fields of the status and of the messages in it, which `confetctl status -w json` prints. */
function statusFields(): readonly string[] {
  const types = new Set(['confetdpb.RenderStatusResponse']);
  const names: string[] = [];
  // The set grows during the loop.
  for (const type of types) {
    for (const { name, typeName } of MESSAGES[type] ?? []) {
      names.push(`${type.replace(/^\w+\./, '')}.${name}`);
      if (typeName !== undefined) types.add(typeName);
    }
  }
  return names;
}

function libraryExports(): readonly string[] {
  const declarations = readFileSync(new URL('../../src/main/library/api.d.ts', import.meta.url), 'utf8');
  return Array.from(declarations.matchAll(/^export \w+ (\w+)/gm), ([, name = '']) => name);
}
