import { statSync } from 'node:fs';
import { isolate, type PathOperation } from '../../lib/fs/index.ts';
import { attempt } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import { removeTemporary } from './check-copy.ts';
import { type Attributes, MAX_FILE_BYTES, type RenderFiles } from './files.ts';
import { NodeRenderFiles } from './node-files.ts';

type WriteArgs = [path: string, attributes: Attributes, content: Buffer, like?: string];

/** The host's file system: {@link NodeRenderFiles} on this thread, or in a helper process for a mount that may hang. */
export function isolatedFiles(clock: Clock, log: Log): RenderFiles {
  const local = new NodeRenderFiles(clock, log);
  const operations = fileOperations(local);
  const remove = isolate(operations.remove, log);
  const createCheckCopy = isolate(operations.createCheckCopy, log);
  return {
    resolve: isolate(operations.resolve, log),
    read: isolate(operations.read, log),
    isMarked: isolate(operations.isMarked, log),
    create: isolate(operations.create, log),
    async createCheckCopy(staged, ...rest) {
      const path = await createCheckCopy(staged, ...rest);
      if (path === undefined) return undefined;
      return { path, remove: async () => (path === staged ? remove(path) : removeTemporary(path)) };
    },
    overwrite: isolate(operations.overwrite, log),
    rename: isolate(operations.rename, log),
    canRename: isolate(operations.canRename, log),
    syncDirectory: isolate(operations.syncDirectory, log),
    remove,
    removeIfEmpty: isolate(operations.removeIfEmpty, log),
    list: isolate(operations.list, log),
    version: isolate(operations.version, log),
    makeDirectory: isolate(operations.makeDirectory, log),
    process: local.process,
    isRoot: local.isRoot,
    isRunning: (pid) => local.isRunning(pid),
  };
}

/** The methods of `files` as operations that a helper process can run. */
export function fileOperations(files: RenderFiles) {
  return {
    resolve: onPath('resolve', (path) => files.resolve(path)),
    read: { ...onPath('read', (path) => files.read(path)), bytes: sizeOf },
    isMarked: onPath('isMarked', (path) => files.isMarked(path)),
    create: write('create', (...args) => files.create(...args)),
    createCheckCopy: write(
      'createCheckCopy',
      async (...args) => (await files.createCheckCopy(...args))?.path,
    ),
    overwrite: {
      ...onPath('overwrite', (...args: Parameters<RenderFiles['overwrite']>) => files.overwrite(...args)),
      bytes: (...[, , content]: Parameters<RenderFiles['overwrite']>) => content.length,
    },
    rename: move('rename', (...args: Parameters<RenderFiles['rename']>) => files.rename(...args)),
    canRename: move('canRename', (from, to) => files.canRename(from, to)),
    syncDirectory: onPath('syncDirectory', (path) => files.syncDirectory(path)),
    remove: onPath('remove', (path) => files.remove(path)),
    removeIfEmpty: onPath('removeIfEmpty', (path) => files.removeIfEmpty(path)),
    list: onPath('list', (path) => files.list(path)),
    version: onPath('version', (path) => files.version(path)),
    makeDirectory: onPath('makeDirectory', (path, mode: number) => files.makeDirectory(path, mode)),
  };
}

function onPath<Rest extends unknown[], Result>(
  name: string,
  run: (path: string, ...rest: Rest) => Promise<Result>,
): PathOperation<[string, ...Rest], Result> {
  return { name, run, paths: (...[path]) => [path] };
}

function write<Result>(
  name: string,
  run: (...args: WriteArgs) => Promise<Result>,
): PathOperation<WriteArgs, Result> {
  return {
    name,
    run,
    paths: (path, _attributes, _content, like) => [like, path],
    bytes: (_path, _attributes, content) => content.length,
  };
}

function move<Rest extends unknown[], Result>(
  name: string,
  run: (from: string, to: string, ...rest: Rest) => Promise<Result>,
): PathOperation<[string, string, ...Rest], Result> {
  return { name, run, paths: (...[from, to]) => [to, from] };
}

function sizeOf(path: string): number {
  // Any link may be followed here: the result only decides how long the read may take.
  return Math.min(attempt(() => statSync(path).size) ?? 0, MAX_FILE_BYTES);
}
