import type { DaemonParts } from '../daemon/index.ts';
import { excerptOf, type KeySnapshot, type ManagedFile } from '../desired/index.ts';
import { dryRunBeside } from './foresee.ts';
import { describeReplaced } from './replaced-file.ts';

/**
 * Compares what confetd would write with an edit by hand. The file is rendered for this, because a daemon keeps only the
 * digest of what it has written. Undefined if there is no edit to show, or if it is too large.
 */
export async function excerptOfEdit(file: ManagedFile, keys: KeySnapshot, daemon: DaemonParts) {
  const run = dryRunBeside({ daemon, request: {}, signal: daemon.stopping });
  const rendered = await run.predict(file.definition, keys, { current: file, hasKeyChange: false });
  const { content, hasEdit, isSensitive } = describeReplaced(rendered, undefined, file);
  return hasEdit ? excerptOf(rendered.content, content, isSensitive || rendered.isSensitive) : undefined;
}
