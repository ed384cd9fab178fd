// `[functions]` of a recipe: shell functions that several of its commands share.
import {
  type CommandSpec,
  commandTitle,
  hasPlaceholder,
  hasPreviousPlaceholder,
} from '../../../lib/subprocess/index.ts';
import type { Fields } from '../toml/fields.ts';

/** The bodies of shell functions, by name. */
export type ShellFunctions = ReadonlyMap<string, string>;

export function readFunctions(
  root: Fields,
  readString: (table: Fields, key: string) => string | undefined,
): ShellFunctions {
  const functions = new Map<string, string>();
  const table = root.table('functions', '{ ask = "appctl --socket /run/app.sock $1" }');
  if (table === undefined) return functions;
  for (const name of table.keys) {
    const body = readString(table, name);
    if (body === undefined) continue;
    if (!/^[a-z]\w*$/.test(name))
      table.error(name, `${JSON.stringify(name)} can't be the name of a function: choose one such as "ask"`);
    else if (hasPlaceholder(body) || hasPreviousPlaceholder(body))
      table.error(
        name,
        `${name} can't name a file by a placeholder: pass the file as an argument, and write "$1"`,
      );
    else functions.set(name, body);
  }
  return functions;
}

/** Defines the functions at the start of a shell command that mentions one of them. The command keeps its title. */
export function withFunctions(spec: CommandSpec, functions: ShellFunctions): CommandSpec {
  if (typeof spec !== 'string' || !spec.split(/\W+/).some((word) => functions.has(word))) return spec;
  const definitions = [...functions].map(([name, body]) => `${name}() {\n${body}\n}`);
  return [`# ${commandTitle(spec)}`, ...definitions, spec].join('\n');
}
