import { dirname } from 'node:path';
import { Claims, type ReservedDirectory } from './ownership.js';
import { isRecipe } from './recipes/recipes.js';
import type { ConfdFile, ConfdFiles, Generation, Problem, Register, Resource } from './types.js';

export interface SettleOptions {
  readonly reserved: readonly ReservedDirectory[];
  /** The valid files that were in effect until now. */
  readonly previous?: readonly ConfdFile[];
  /** Errors of templates that can't be rendered, not even in an earlier version, by path. */
  readonly templateErrors?: ReadonlyMap<string, string>;
}

/**
 * Decides which version of each file of conf.d is in effect. A file is valid if it has no error, its templates can be
 * rendered and it owns its destinations. If a file is invalid, its previous version stays in effect as a whole; without
 * a previous version, its resources that have no error are used. A removed file is no longer in effect.
 */
export async function resolveGeneration(
  { files, problems: faults, missing }: ConfdFiles,
  { reserved, previous = [], templateErrors }: SettleOptions,
): Promise<Generation> {
  const hadWork = previous.some(
    ({ resources, hooks, registers }) => resources.length + hooks.length + registers.length > 0,
  );
  const problems = missing && hadWork ? faults.map(withoutFiles) : [...faults];
  const claims = await Claims.open(reserved, [...files, ...previous]);
  const isBroken = underAny(problems.filter(({ severity }) => severity === 'error').map(({ file }) => file));
  const read = new Set(files.map(({ file }) => file));
  const former = new Map(
    previous
      .filter(({ file }) => read.has(file) || isBroken(file))
      // The flags, and with them the reserved directories, may have changed since the previous run.
      .filter(({ resources }) => resources.every((one) => claims.reservedFor(one) === undefined))
      .map((version) => [version.file, version]),
  );
  const inForce = new Map([...former, ...files.map((version) => [version.file, version] as const)]);
  for (const version of former.values()) claims.own(version);
  for (const version of inForce.values()) claims.add(version);

  const newest = new Set(files);
  const rejected = new Set<Resource>();
  // Each iteration restores at least one previous version, which may take a destination back from another file.
  for (let open: readonly ConfdFile[] = files; open.length > 0; ) {
    const restored = new Set<ConfdFile>();
    for (const version of open) {
      const before = former.get(version.file);
      for (const resource of version.resources) {
        if (rejected.has(resource)) continue;
        const fault = before === undefined ? undefined : templateErrors?.get(resource.srcPath);
        const message =
          claims.refusal(resource, version) ??
          (fault === undefined ? undefined : `src = ${JSON.stringify(resource.src)}: ${fault}`);
        if (message === undefined) continue;
        rejected.add(resource);
        problems.push({ severity: 'error', ...resource.position, message });
        if (before !== undefined) restored.add(before);
      }
    }
    for (const version of restored) {
      inForce.set(version.file, version);
      claims.add(version);
    }
    const rivals = new Set([...restored].flatMap((version) => claims.rivalsOf(version)));
    open = [...rivals].filter((version) => newest.has(version) && inForce.get(version.file) === version);
  }

  const versions = [...inForce.values()];
  const replaced = files.filter((version) => inForce.get(version.file) !== version);
  const isValid = (one: Resource): boolean => !rejected.has(one) && templateErrors?.has(one.srcPath) !== true;
  return {
    resources: versions.flatMap(({ resources }) => resources).filter((one) => !rejected.has(one)),
    hooks: versions.flatMap(({ hooks }) => hooks),
    registers: withoutRivals(
      versions.flatMap(({ registers }) => registers),
      problems,
    ),
    problems,
    rejected: [...new Set([...rejected, ...replaced.flatMap(({ resources }) => resources)])],
    files: [
      ...versions.filter(
        (version) => former.get(version.file) === version || version.resources.every(isValid),
      ),
      // A previous version may need a recipe that is gone by now, which matters after a restart.
      ...(versions.some((version) => former.get(version.file) === version && !isRecipe(version))
        ? previous.filter((version) => isRecipe(version) && !inForce.has(version.file))
        : []),
    ],
  };
}

/** Keeps the first registration of each key, and reports the others. */
function withoutRivals(registers: readonly Register[], problems: Problem[]): readonly Register[] {
  const owners = new Map<string, Register>();
  for (const register of registers) {
    const owner = owners.get(register.key);
    if (owner === undefined) owners.set(register.key, register);
    else {
      const { file, line } = owner.position;
      const message = `key ${JSON.stringify(register.key)} is already registered by ${file}:${line}: remove one of the two`;
      problems.push({ severity: 'error', ...register.position, message });
    }
  }
  return [...owners.values()];
}

/**
 * The conf.d directory had files before: that it is missing or empty is more likely a mistake or an unmounted volume
 * than a request to render nothing.
 */
function withoutFiles(problem: Problem): Problem {
  const message =
    'no files are left here, so the last valid configuration stays in effect: restore them, or add a .toml file with only a comment to render nothing';
  return { ...problem, severity: 'error', message };
}

/** Returns a predicate that tells whether a path is one of `paths` or lies below one of them. */
function underAny(paths: readonly string[]): (path: string) => boolean {
  const known = new Set(paths);
  return (path) => {
    for (let at = path; ; at = dirname(at)) {
      if (known.has(at)) return true;
      if (dirname(at) === at) return false;
    }
  };
}
