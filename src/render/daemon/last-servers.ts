// Whether a change would remove the last server of an upstream or a backend that is in use, before it is stored.

import { groupBy } from '../../lib/index.ts';
import { bytesOf } from '../../lib/text/index.ts';
import type { FileChange } from '../../services/index.ts';
import { inRole, type Resource } from '../confdir/index.ts';
import type { RenderDeps } from '../wiring.ts';

/** A file of a service. */
export interface TriedFile {
  readonly resource: Resource;
  /** The text with the change; null if the file is removed, and undefined if the text isn't known. */
  readonly after: string | null | undefined;
  /** Renders the file without the change. Undefined if that fails, or the file is new. */
  readonly before: () => string | undefined;
}

/** Returns the files that would lose such a server, each with a sentence that names the upstream or backend. */
export async function findLastServers<File extends TriedFile>(
  tried: readonly File[],
  { services, clock }: Pick<RenderDeps, 'services' | 'clock'>,
): Promise<readonly { readonly file: File; readonly text: string }[]> {
  const found: { file: File; text: string }[] = [];
  for (const files of groupBy(tried, ({ resource }) => resource.service?.id).values()) {
    const spec = files[0]?.resource.service;
    const inspector = spec && services(spec).configuration;
    // A file whose text isn't known may bring another server, or take the backend out of use.
    if (inspector?.findEmptyBackends === undefined || files.some(({ after }) => after === undefined))
      continue;
    // Usually all backends have servers, which saves the second render of each file.
    if ((await inspector.findEmptyBackends(files.map((file) => changeOf(file, undefined)))).length === 0)
      continue;
    const changes: FileChange[] = [];
    for (const file of files) {
      changes.push(changeOf(file, file.before()));
      await clock.yield();
    }
    for (const { isOwn, isEmptyBackend, path, text } of await inspector.findEmptyBackends(changes)) {
      const file = files.find(({ resource }) => resource.dest === path);
      if (isOwn && isEmptyBackend && file !== undefined && !file.resource.mayBeEmpty)
        found.push({ file, text });
    }
  }
  return found;
}

function changeOf({ resource, after: text }: TriedFile, previous: TriedFile['after']): FileChange {
  const [before, after] = [previous, text].map((one) => (typeof one === 'string' ? bytesOf(one) : undefined));
  return { dest: resource.dest, role: inRole(resource, [after, before]).role, before, after };
}
