import { resolve } from 'node:path';
import type { Snapshot, SourceSpec } from '../../render/backends/index.js';
import type { Resource } from '../../render/confdir/index.js';
import {
  Previewer,
  type PreviewFile,
  type PreviewOptions,
  type RevisionPreview,
} from '../../render/preview/index.js';
import { openForCommand } from '../wiring/open-source.js';

/** The source for `--mock FILE`. */
export function mockSpec(path: string): SourceSpec {
  return { type: 'file', paths: [resolve(path)] };
}

/** What the keys of a file make of resources. */
interface Mocked {
  readonly moment: RevisionPreview;
  readonly files: readonly PreviewFile[];
  /** Resources for whose `for_each` the file has no item. */
  readonly empty: readonly Resource[];
}

/** Renders with the keys of a file, whatever is on the disk. Fails with `source` if the file can't be read. */
export async function renderMock(
  path: string,
  resources: readonly Resource[],
  options: PreviewOptions,
): Promise<Mocked> {
  const moment = await new Previewer(options).at(await mockKeys(path, options.signal), resources);
  const files = await moment.render(() => true, { disk: false, alone: true });
  const made = new Set(files.map(({ resource }) => resource.item?.of));
  return { moment, files, empty: resources.filter(({ forEach, name }) => forEach && !made.has(name)) };
}

async function mockKeys(path: string, signal: AbortSignal): Promise<Snapshot> {
  const source = await openForCommand(mockSpec(path), {});
  try {
    return await source.load([''], signal);
  } finally {
    await source.close();
  }
}
