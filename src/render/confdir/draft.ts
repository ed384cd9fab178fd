// What a file of conf.d that has an error was meant to define. Waits use that to tell which changes the error may concern.

import { resolve } from 'node:path';
import { readExpanded } from './environment.ts';
import { readForEach, watchedSubtrees } from './for-each.ts';
import { readHookKeys, readSubtrees } from './keys.ts';
import type { ConfigProblem } from './problem.ts';
import type { FileContext } from './resource.ts';
import { FILE, GROUP, HOOK, ROOT } from './settings/declarations.ts';
import { type Fields, openDocument } from './toml/fields.ts';
import type { Draft, Hook, Resource } from './types.ts';

/** The draft of a table, or of a whole file, that can't be understood. */
export function unknownDraft(file: string, isHook = false): Draft {
  return { file, isHook, subtrees: [''], declaresKeys: false };
}

export function draftOfResource({ position, prefix, subtrees, forEach, dest }: Resource): Draft {
  return {
    file: position.file,
    isHook: false,
    subtrees,
    declaresKeys: !subtrees.includes(prefix),
    dest: forEach === undefined ? dest : undefined,
  };
}

export function draftOfHook({ position, subtrees, patterns, optional }: Hook): Draft {
  return {
    file: position.file,
    isHook: true,
    ...(optional && { isOptional: true }),
    subtrees,
    patterns,
    declaresKeys: true,
  };
}

/** Reads only the keys and destinations of a file, and ignores the errors in all other settings. */
export function readDrafts(bytes: Buffer, context: FileContext): readonly Draft[] {
  const { file, env, cwd } = context;
  const problems: ConfigProblem[] = [];
  const document =
    openDocument(bytes, file, problems) ??
    openDocument(withoutSetting(bytes, problems[0]?.line), file, problems);
  const unknown = unknownDraft(file, hasOnlyHookHeaders(bytes.toString()));
  if (document === undefined) return [unknown];

  /** Undefined if `read` has found an error. */
  function ifValid<T>(read: () => T): T | undefined {
    const known = problems.length;
    const value = read();
    return problems.slice(known).some(({ severity }) => severity === 'error') ? undefined : value;
  }

  function ofTemplate(fields: Fields): Draft {
    const dest = readExpanded(fields, FILE.dest, env);
    const src = readExpanded(fields, FILE.src, env);
    const keys = ifValid(() => {
      const selection = readSubtrees(fields, context, src);
      const forEach = readForEach(fields, selection, undefined, env);
      const subtrees = forEach === undefined ? selection.subtrees : watchedSubtrees(forEach);
      return { subtrees, declaresKeys: !subtrees.includes(selection.prefix) };
    });
    const isOneFile = dest !== undefined && !fields.has('for_each');
    return { ...unknownDraft(file), ...keys, dest: isOneFile ? resolve(cwd, dest) : undefined };
  }

  function ofHook(fields: Fields): Draft {
    const { subtrees, patterns } = ifValid(() => readHookKeys(fields, context)) ?? {};
    const draft =
      subtrees === undefined
        ? unknownDraft(file, true)
        : { file, isHook: true, subtrees, patterns, declaresKeys: fields.has('keys') };
    return HOOK.optional.read(fields) ? { ...draft, isOptional: true } : draft;
  }

  const { root } = document;
  const tables = ifValid(() => {
    const own = ROOT.templates.read(root) ?? [];
    const ofGroups = (ROOT.groups.read(root) ?? []).flatMap((group) => GROUP.templates.read(group) ?? []);
    const hooks = ROOT.hooks.read(root) ?? [];
    root.rejectUnknown();
    return { templates: [...own, ...ofGroups], hooks };
  });
  if (tables === undefined) return [unknown];
  return [...tables.templates.map(ofTemplate), ...tables.hooks.map(ofHook)];
}

/** Removes the line of a syntax error, such as `mode = 0644`, if it has a setting that doesn't select keys. */
function withoutSetting(bytes: Buffer, line = 0): Buffer {
  const lines = bytes.toString().split('\n');
  const isDispensable = /^\s*(?!keys|prefix|for_each|template|group|hook)\w+\s*=/i.test(
    lines[line - 1] ?? '',
  );
  return isDispensable ? Buffer.from(lines.with(line - 1, '').join('\n')) : bytes;
}

/** Whether the text begins with a hook's table, and has no other tables. That can be told in spite of a syntax error. */
function hasOnlyHookHeaders(text: string): boolean {
  const lines = text.split('\n').filter((line) => !/^\s*(?:#|$)/.test(line));
  const headers = lines.filter((line, index) => index === 0 || /^\s*\[/.test(line));
  return headers.length > 0 && headers.every((line) => /^\s*\[+\s*hook\b/i.test(line));
}
