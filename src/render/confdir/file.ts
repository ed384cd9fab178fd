import { readHook } from './hook.ts';
import type { ConfigProblem } from './problem.ts';
import { type FileContext, readGroup, readResource } from './resource.ts';
import { ROOT, TEMPLATE } from './settings/declarations.ts';
import { hasKey } from './settings/setting.ts';
import { type Fields, openDocument } from './toml/fields.ts';
import { type Configuration, NO_DEFINITIONS } from './types.ts';

/** Parses one file of conf.d. If it has an error, only its problems are returned. Never throws. */
export function parseFile(bytes: Buffer, context: FileContext): Configuration {
  const problems: ConfigProblem[] = [];
  const document = openDocument(bytes, context.file, problems);
  if (document === undefined) return { ...NO_DEFINITIONS, problems };
  const { root, table } = document;
  const definitions = readDefinitions(root, context);
  root.rejectUnknown((key) => {
    if (key === 'backend') return 'all resources use the same backend: run a second confetd for another one';
    // Keys of [template] are often written at the top of a file by mistake.
    return hasKey(TEMPLATE, key) ? 'it belongs under a line [template]' : undefined;
  });
  if (Object.keys(table).length === 0) {
    const message =
      'the file defines nothing: write a [template] with src and dest, or a [[hook]] with a command';
    problems.push({ severity: 'warning', file: context.file, line: 1, column: 1, message });
  }
  if (problems.some(({ severity }) => severity === 'error')) return { ...NO_DEFINITIONS, problems };
  return { ...definitions, problems };
}

/** Reads the tables at the top of a file. */
function readDefinitions(root: Fields, context: FileContext): Pick<Configuration, 'resources' | 'hooks'> {
  const templates = ROOT.templates.read(root) ?? [];
  const name = (index: number): string =>
    templates.length === 1 ? context.name : `${context.name}#${index + 1}`;
  const resources = [
    ...templates.map((fields, index) => readResource(fields, context, name(index))),
    ...(ROOT.groups.read(root) ?? []).flatMap((fields, index) => readGroup(fields, index + 1, context)),
  ];
  const hooks = (ROOT.hooks.read(root) ?? []).map((fields, index) => readHook(fields, index + 1, context));
  return {
    resources: resources.filter((resource) => resource !== undefined),
    hooks: hooks.filter((hook) => hook !== undefined),
  };
}
