import { runToCompletion } from '../../../../../src/lib/sliced.ts';
import { allowlistOf } from '../../../../../src/services/drivers/haproxy/configuration/allowlist.ts';
import {
  type BackendChange,
  changedBackends,
  serverChanges,
} from '../../../../../src/services/drivers/haproxy/configuration/changes.ts';
import {
  type Document,
  parseDocument,
  type Source,
} from '../../../../../src/services/drivers/haproxy/configuration/document.ts';
import { parseVersion } from '../../../../../src/services/drivers/haproxy/configuration/version.ts';

export function source(text: string, path = 'f', previous?: Document): Source {
  return { path, document: runToCompletion(parseDocument(Buffer.from(text), previous)) };
}

/** The changes of servers in the file `f`, which HAProxy reads after `main`. Throws the cause of a reload. */
export function changesBetween(
  before: string,
  after: string,
  { version = '3.0.11', main = '' } = {},
): readonly BackendChange[] {
  const old = source(before);
  const next = source(after, 'f', old.document);
  const allowlist = allowlistOf(parseVersion(version));
  if (allowlist === undefined) throw new Error('not tested');
  return runToCompletion(serverChanges([source(main, 'main'), next], changedBackends(old, next), allowlist));
}
