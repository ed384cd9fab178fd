import { dirname } from 'node:path';
import { draftOfHook } from './draft.ts';
import { findNameConflicts, isNamed } from './hook-names.ts';
import { findSettingConflicts, mergeInstances } from './instances.ts';
import { Ownership, type ReservedDirectory } from './ownership.ts';
import { isRecipe } from './recipes/recipes.ts';
import { templateId } from './template-spec.ts';
import {
  type ConfdFile,
  type ConfdFiles,
  type Configuration,
  NO_DEFINITIONS,
  type Resource,
} from './types.ts';

export interface ResolveOptions {
  readonly reserved: readonly ReservedDirectory[];
  /** The valid files that were in effect until now. */
  readonly previous?: readonly ConfdFile[];
  /** By `templateId`, the errors of the templates that can't be rendered, not even in an earlier version. */
  readonly templateErrors?: ReadonlyMap<string, string>;
}

/**
 * Decides which version of each file of conf.d is in effect. A file is valid if it has no error, its templates can be
 * rendered, it owns its destinations and the names of its hooks, and it agrees with the other files on the settings of
 * its services. If a file is invalid, its previous version stays in effect as a whole; without a previous version, its
 * resources that have no error are used, and its hooks unless a name is taken. A removed file is no longer in effect.
 */
export async function resolveConfiguration(
  { files, problems: readProblems, drafts = [], isEmpty }: ConfdFiles,
  { reserved, previous = [], templateErrors }: ResolveOptions,
): Promise<Configuration> {
  const problems = [...readProblems];
  if (isEmpty) return { ...NO_DEFINITIONS, problems, files: previous, isEmpty };
  const claims = await Ownership.open(reserved, [...files, ...previous]);
  const isBroken = underAny(problems.filter(({ severity }) => severity === 'error').map(({ file }) => file));
  const parsedFiles = new Set(files.map(({ file }) => file));
  const previousVersions = new Map(
    previous
      .filter(({ file }) => parsedFiles.has(file) || isBroken(file))
      // The reserved directories depend on flags, which may have changed since the previous run.
      .filter(({ resources }) => resources.every((resource) => claims.reservedFor(resource) === undefined))
      .map((version) => [version.file, version]),
  );
  const inEffect = new Map([
    ...previousVersions,
    ...files.map((version) => [version.file, version] as const),
  ]);
  for (const version of previousVersions.values()) claims.recordOwner(version);
  for (const version of inEffect.values()) claims.add(version);

  const newest = new Set(files);
  const rejected = new Set<Resource>();
  const withTakenName = new Set<ConfdFile>();
  const resourcesInEffect = (): readonly Resource[] =>
    [...inEffect.values()]
      .flatMap(({ resources }) => resources)
      .filter((resource) => !rejected.has(resource));
  const previousResources = [...previousVersions.values()].flatMap(({ resources }) => resources);
  // Each iteration restores at least one previous version, which may take a destination back from another file, or
  // contradict its settings.
  for (let unchecked: readonly ConfdFile[] = files; unchecked.length > 0;) {
    const restored = new Set<ConfdFile>();
    const settingConflicts = findSettingConflicts(resourcesInEffect(), previousResources);
    const nameConflicts = findNameConflicts([...inEffect.values()], previous);
    for (const version of unchecked) {
      const before = previousVersions.get(version.file);
      for (const hook of withTakenName.has(version) ? [] : version.hooks) {
        const message = nameConflicts.get(hook);
        if (message === undefined) continue;
        withTakenName.add(version);
        problems.push({ severity: 'error', ...hook.position, message });
        if (before !== undefined) restored.add(before);
      }
      for (const resource of version.resources) {
        if (rejected.has(resource)) continue;
        const templateError = before === undefined ? undefined : templateErrors?.get(templateId(resource));
        const message =
          claims.conflict(resource, version) ??
          settingConflicts.get(resource) ??
          (templateError === undefined
            ? undefined
            : `src = ${JSON.stringify(resource.src)}: ${templateError}`);
        if (message === undefined) continue;
        rejected.add(resource);
        problems.push({ severity: 'error', ...resource.position, message });
        if (before !== undefined) restored.add(before);
      }
    }
    for (const version of restored) {
      inEffect.set(version.file, version);
      claims.add(version);
    }
    const competitors = new Set([...restored].flatMap((version) => claims.competingVersions(version)));
    if (restored.size > 0) for (const version of files.filter(hasNames)) competitors.add(version);
    unchecked = [...competitors].filter(
      (version) => newest.has(version) && inEffect.get(version.file) === version,
    );
  }

  const versions = [...inEffect.values()];
  const replaced = files.filter((version) => inEffect.get(version.file) !== version);
  const isValid = (resource: Resource): boolean =>
    !rejected.has(resource) && templateErrors?.has(templateId(resource)) !== true;
  return {
    resources: mergeInstances(resourcesInEffect()),
    hooks: versions.flatMap((version) => (withTakenName.has(version) ? [] : version.hooks)),
    problems,
    rejected: [...new Set([...rejected, ...replaced.flatMap(({ resources }) => resources)])],
    drafts: [
      ...drafts,
      ...[...new Set([...replaced, ...withTakenName])].flatMap(({ hooks }) => hooks.map(draftOfHook)),
    ],
    files: [
      ...versions.filter(
        (version) =>
          previousVersions.get(version.file) === version ||
          (version.resources.every(isValid) && !withTakenName.has(version)),
      ),
      // A previous version may use a service's recipe that has since been deleted. It is kept, so that the version can
      // be parsed again after a restart.
      ...(versions.some((version) => previousVersions.get(version.file) === version && !isRecipe(version))
        ? previous.filter((version) => isRecipe(version) && !inEffect.has(version.file))
        : []),
    ],
  };
}

/** Whether a file names a service or a hook, on which another file may disagree with it. */
function hasNames({ resources, hooks }: ConfdFile): boolean {
  return resources.some(({ service }) => service !== undefined) || hooks.some(isNamed);
}

/** Returns a predicate for whether a path is one of `paths` or lies below one of them. */
function underAny(paths: readonly string[]): (path: string) => boolean {
  const known = new Set(paths);
  return (path) => {
    for (let ancestor = path; ; ancestor = dirname(ancestor)) {
      if (known.has(ancestor)) return true;
      if (dirname(ancestor) === ancestor) return false;
    }
  };
}
