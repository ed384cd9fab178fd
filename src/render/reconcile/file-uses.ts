import { inRole, SCRIPT_ROLE } from '../confdir/index.js';
import type { ManagedFile } from '../desired/index.js';
import { tryReadDestination } from '../disk/index.js';
import type { FileChange, FileUses } from '../service/index.js';
import type { GroupParts } from './group-parts.js';
import { SLICE } from './work-queue.js';

/** Asks a service how it uses files that are in place. Undefined if its configuration can't be examined now. */
export async function findUses(
  managed: readonly ManagedFile[],
  { service, disk, policy, stopping }: Pick<GroupParts, 'service' | 'disk' | 'policy' | 'stopping'>,
): Promise<FileUses | undefined> {
  // The driver of a recipe doesn't know what its service includes.
  if (managed[0]?.resource.service?.driver === undefined || !policy.runsCommands) return {};
  const files: FileChange[] = [];
  for (const [index, { dest, resource, destination }] of managed.entries()) {
    if (index % SLICE === SLICE - 1) await disk.clock.yield();
    const content = (await tryReadDestination(dest, disk.files))?.content;
    if (stopping.aborted) return undefined;
    // A file that is there but can't be read must not pass for a removed one.
    if (content !== undefined || destination.disk?.sha256 === '')
      files.push({ dest, role: inRole(resource, [content]).role, before: content, after: content });
  }
  return service.reloader?.service.findUses?.(files);
}

/** Whether the recipe or the resource says that a file is a script which the service compiles only when it runs. */
export function hasScriptRole({ resource }: ManagedFile): boolean {
  return inRole(resource, []).role === SCRIPT_ROLE;
}
