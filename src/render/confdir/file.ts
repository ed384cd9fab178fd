import { readGroup } from './group.js';
import { readHook } from './hook.js';
import { readRegister } from './register.js';
import { readResource, type Surroundings } from './resource.js';
import { openDocument } from './toml/document.js';
import { Fields } from './toml/fields.js';
import type { TomlTable } from './toml/parse.js';
import { type Generation, NOTHING_DEFINED, type Problem, type Resource } from './types.js';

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
  root.refuseUnknown((key) => {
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
