// What a stored change has done to the files, according to their present templates.

import { cleanKey, combinedSubtrees, Mirror } from '../../backends/index.ts';
import { ConfetdError } from '../../lib/index.ts';
import {
  PreviewedFile_Effect as Effect,
  PreviewedFile,
  RenderPreviewResponse,
} from '../../proto/generated/render.ts';
import { instantiate, type Resource } from '../confdir/index.ts';
import { ItemSet } from '../desired/index.ts';
import { encodeReason, unifiedDiff } from '../status/index.ts';
import { namesBySubtree } from './concerned.ts';
import { dryRunBeside } from './foresee.ts';
import { type ListedFile, listFiles } from './listing.ts';
import { type Context, findHidden } from './request.ts';

/** Compares the files that can see the request's keys before and after a revision. */
export async function describeRevision(revision: number, context: Context): Promise<RenderPreviewResponse> {
  const { daemon, request, source, signal } = context;
  const { history } = source;
  if (history === undefined)
    throw new ConfetdError('failed_precondition', `confetd: the backend ${source.name} has no history`);
  const response = RenderPreviewResponse.fromPartial({ revision: revision - 1 });
  const namesFor = namesBySubtree(request.keys.map(({ key }) => cleanKey(key)));
  const isReader = (resource: Resource): boolean => namesFor(resource).length > 0;
  const declared = (daemon.loader.configuration?.resources ?? []).filter(isReader);
  if (declared.length === 0) return response;
  const load = async (at: number) => {
    const keys = new Mirror(await history.loadAt(combinedSubtrees(declared), at, signal));
    const files = declared.flatMap((resource) =>
      resource.forEach === undefined
        ? resource
        : [...new ItemSet(resource, keys).items].flatMap((key) => instantiate(resource, key) ?? []),
    );
    return { keys, files: new Map(files.map((file) => [file.dest, file])) };
  };
  const [before, after] = [await load(revision - 1), await load(revision)];
  const resources = [...new Map([...before.files, ...after.files]).values()].filter((file) =>
    after.files.has(file.dest)
      ? !before.files.has(file.dest) || isReader(file)
      : declared.some(({ name, forEach }) => name === file.item?.of && forEach?.prune),
  );
  const hidden = new Set(await findHidden(resources, request));
  const run = dryRunBeside(context);
  const files: ListedFile[] = [];
  for (const resource of resources.filter((one) => !hidden.has(one))) {
    const { dest, subtrees } = resource;
    const definition = await daemon.definitions.of(resource);
    const render = async ({ keys, files: present }: typeof before) =>
      present.has(dest)
        ? await run.predict(definition, { keys, outages: [] }, { hasKeyChange: true })
        : undefined;
    const [old, now] = [await render(before), await render(after)];
    signal.throwIfAborted();
    if (old?.failure ? now?.failure : now?.content && old?.content?.equals(now.content)) continue;
    const sensitive = old?.isSensitive === true || now?.isSensitive === true;
    const effect = now === undefined ? Effect.REMOVED : old === undefined ? Effect.NEW : Effect.CHANGED;
    const reason = now?.failure ?? now?.blocked;
    const file = PreviewedFile.fromPartial({
      dest,
      subtrees: [...subtrees],
      effect: reason === undefined ? effect : now?.failure ? Effect.FAILED : Effect.BLOCKED,
      problem: reason && encodeReason(reason, { dest }),
      diff: sensitive || old?.failure || now?.failure ? '' : unifiedDiff(dest, old?.content, now?.content),
      diffIsPrivate: old?.isPrivate === true || now?.isPrivate === true,
      sensitive,
    });
    files.push({ file, findings: [] });
  }
  return { ...response, ...listFiles(files, 'preview'), hidden: hidden.size };
}
