// API 2 stores the key `foo` as `/foo`, whereas for API 3 these are two keys. Commands of both work without ETCDCTL_API,
// so `set foo 1` and `get foo` would silently miss each other.

import type { Client } from '../../../client/index.ts';
import { goQuote } from '../../output/text.ts';
import type { CliDeps } from '../invocation/deps.ts';

const SLASH = Buffer.from('/');

/** The name under which `set` stores a key; undefined if that is the key itself. */
export function withLeadingSlash(key: Buffer): Buffer | undefined {
  return key.length === 0 || key[0] === SLASH[0] ? undefined : Buffer.concat([SLASH, key]);
}

export function otherKeyWarning(key: Buffer, other: Buffer, fact: string): string {
  return `warning: ${goQuote(other)} ${fact}, which is another key than ${goQuote(key)}: set, update, mk and rm add a leading slash, whereas put, get, del and watch take a key as it is\n`;
}

/** For a command that hasn't found a key: warns if it exists with a leading slash added or removed. Never rejects. */
export async function warnOfOtherSpelling(
  client: Client,
  key: Buffer,
  deps: Pick<CliDeps, 'stderr'>,
): Promise<void> {
  const other = withLeadingSlash(key) ?? key.subarray(1);
  if (other.length === 0) return;
  // The user may have no permission to read it.
  const found = await client
    .range({ key: other, countOnly: true, serializable: true })
    .catch(() => undefined);
  if (found !== undefined && found.count > 0) await deps.stderr(otherKeyWarning(key, other, 'exists'));
}

/** For a command that has written keys: warns of those without a leading slash that a template reads. */
export async function warnOfMissingSlash(
  client: Client,
  written: readonly Buffer[],
  revision: number,
  deps: Pick<CliDeps, 'stderr'>,
): Promise<void> {
  const keys = written.filter((key) => withLeadingSlash(key) !== undefined);
  if (keys.length === 0) return;
  const { keysInUse } = await import('./in-use.ts');
  for (const key of await keysInUse(client, keys, revision))
    await deps.stderr(
      `warning: ${goQuote(key)} has no leading slash: templates read it as ${goQuote(Buffer.concat([SLASH, key]))}, but get, del, export and rollback don't find it under that name. Delete the key, and put it again with the slash\n`,
    );
}
