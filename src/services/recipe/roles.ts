import type { FileChange, Loading, ServiceSpec } from '../types.ts';

/** Files that one reload puts into force, and one proof verifies. */
export interface Load {
  /** Has the reload and the proof of these files. */
  readonly spec: ServiceSpec;
  readonly files: readonly FileChange[];
}

/** How a file is loaded, which depends on its role. */
export function loadingOf(spec: ServiceSpec, { role }: Pick<FileChange, 'role'>): Loading {
  const { roles = {} } = spec;
  return (role !== undefined && Object.hasOwn(roles, role) ? roles[role] : undefined) ?? spec;
}

/** Splits a change into its distinct reloads. The configuration comes first, because it may declare the other files. */
export function planLoads(spec: ServiceSpec, files: readonly FileChange[]): readonly Load[] {
  const isConfiguration = ({ role }: FileChange): number => Number(role === 'main' || role === 'fragment');
  const loads = new Map<string, { spec: ServiceSpec; files: FileChange[] }>();
  for (const file of files.toSorted((a, b) => isConfiguration(b) - isConfiguration(a))) {
    const loading = loadingOf(spec, file);
    const key = loadKey(loading);
    const load = loads.getOrInsertComputed(key, () => ({ spec: withLoading(spec, loading), files: [] }));
    load.files.push(file);
    load.spec = { ...load.spec, proofTimeoutMs: Math.max(load.spec.proofTimeoutMs, loading.proofTimeoutMs) };
  }
  return loads.size === 0 ? [{ spec, files }] : [...loads.values()];
}

/** A start reads all files. Its proof is that of a role which is loaded in this way, or else that of the main file. */
export function planStart(spec: ServiceSpec, files: readonly FileChange[]): Load {
  const restarted = files.map((file) => loadingOf(spec, file)).find(({ reload }) => reload === 'restart');
  return { spec: withLoading(spec, restarted ?? loadingOf(spec, { role: 'main' })), files };
}

/** How long a slow proof is awaited; undefined for any other. See `Proof.slowMs`. */
export function slowProofTimeoutMs({ proof, reloadTimeoutMs }: ServiceSpec): number | undefined {
  return proof.slowMs === undefined ? undefined : Math.max(proof.slowMs, reloadTimeoutMs);
}

export function loadKey({ reload, proof }: Loading): string {
  return JSON.stringify([reload, proof]);
}

/** The other fields of a `Loading` apply to each file by itself, so they stay those of the recipe. */
function withLoading(spec: ServiceSpec, { reload, proof, proofTimeoutMs }: Loading): ServiceSpec {
  return { ...spec, reload, proof, proofTimeoutMs };
}
