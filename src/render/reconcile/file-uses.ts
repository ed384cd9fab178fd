import type { Clock } from '../../lib/io/index.ts';
import type { FileChange, FileUses } from '../../services/index.ts';
import { inRole, type Resource, SCRIPT_ROLE } from '../confdir/index.ts';
import type { ManagedFile } from '../desired/index.ts';
import { type ObserveDeps, sha256, tryReadDestination } from '../disk/index.ts';
import type { Policy } from '../model/index.ts';
import type { GroupService } from './group-service.ts';
import { SLICE } from './work-queue.ts';

export interface UsesDeps {
  readonly service: Pick<GroupService, 'reloader'>;
  readonly disk: ObserveDeps & { readonly clock: Clock };
  readonly policy: Pick<Policy, 'runsCommands'>;
  readonly stopping: AbortSignal;
}

/** The role that each resource had when its file was last read, and the digest of that content. */
export type KnownRoles = WeakMap<Resource, { readonly sha256: string; readonly role: string | undefined }>;

/** Like {@link findUses}, but reads only the files that may be unused or uncompiled. There are usually none. */
export async function findUnused(
  managed: readonly ManagedFile[],
  deps: UsesDeps,
  roles: KnownRoles,
): Promise<Omit<FileUses, 'readDirectly'> | undefined> {
  const configuration = deps.service.reloader?.service.configuration;
  if (!canExamine(managed, deps) || configuration === undefined) return findUses(managed, deps);
  const dests = await configuration.findPossiblyUnused(
    managed.map(({ dest, resource, destination }) => {
      const known = roles.get(resource);
      return {
        dest,
        role: known?.sha256 === destination.disk?.sha256 ? known?.role : undefined,
        sha256: destination.disk?.sha256,
        isInstanceAssumed: resource.isInstanceAssumed,
      };
    }),
  );
  const candidates = dests && new Set(dests);
  return findUses(
    managed.filter(({ dest }) => candidates?.has(dest) ?? true),
    deps,
    roles,
  );
}

/**
 * Asks a service how it uses files that are in place, and adds their roles to `roles`. Undefined if its configuration can't
 * be examined now.
 */
export async function findUses(
  managed: readonly ManagedFile[],
  deps: UsesDeps,
  roles?: KnownRoles,
): Promise<FileUses | undefined> {
  if (!canExamine(managed, deps)) return {};
  const { service, disk, stopping } = deps;
  const files: FileChange[] = [];
  for (const [index, { dest, resource, destination }] of managed.entries()) {
    if (index % SLICE === SLICE - 1) await disk.clock.yield();
    const content = (await tryReadDestination(dest, disk.files))?.content;
    if (stopping.aborted) return undefined;
    // A file that is there but can't be read must not pass for a removed one.
    if (content === undefined && destination.disk?.sha256 !== '') continue;
    const { role } = inRole(resource, [content]);
    if (content !== undefined) roles?.set(resource, { sha256: sha256(content), role });
    files.push({
      dest,
      role,
      isInstanceAssumed: resource.isInstanceAssumed,
      before: content,
      after: content,
    });
  }
  return service.reloader?.service.configuration?.findUses(files);
}

/** The driver of a recipe doesn't know what its service includes. */
function canExamine([first]: readonly ManagedFile[], { policy }: UsesDeps): boolean {
  return first?.resource.service?.driver !== undefined && policy.runsCommands;
}

/** Whether the recipe or the resource says that a file is a script which the service compiles only when it runs. */
export function hasScriptRole({ resource }: ManagedFile): boolean {
  return inRole(resource, []).role === SCRIPT_ROLE;
}
