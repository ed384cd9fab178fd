// Which values commands keep off the screen, as the web page does. This is not access control: `get` prints any value.

import { cleanKey, inSubtrees } from '../../../backends/index.ts';
import type { Client } from '../../../client/index.ts';
import { type HostWithResources, readFleet, readResources, sensitiveSubtrees } from '../../../fleet/index.ts';
import { undefinedFor } from '../../../lib/index.ts';
import { byteText, isSecretName, isSecretValue } from '../../../lib/text/index.ts';

export const MASK = '(sensitive)';

/** `values` are those that would be shown for the key, such as the old and the new one. */
export type IsMasked = (key: Buffer, ...values: readonly (Buffer | undefined)[]) => boolean;

/** Masks the keys in the subtrees, and any other whose name or value suggests a secret. */
export function masking(subtrees: readonly string[]): IsMasked {
  return (key, ...values) => {
    const name = cleanKey(byteText(key));
    return (
      inSubtrees(subtrees, name) ||
      isSecretName(name) ||
      values.some((value) => isSecretValue(value && byteText(value)))
    );
  };
}

/** Undefined if the user may not read the hosts' reports. */
export async function readHostResources(client: Client): Promise<readonly HostWithResources[] | undefined> {
  try {
    const fleet = await readFleet(client);
    const resources = await readResources(client, fleet);
    return fleet.hosts.map((host) => ({ host, resources: resources.of(host) }));
  } catch (error) {
    return undefinedFor('permission_denied')(error);
  }
}

/** Returns the keys that a sensitive file or hook of any host may read; `''`, every key, if that is unknown. */
export async function maskedSubtrees(
  client: Client,
  hosts: readonly HostWithResources[] | undefined,
): Promise<readonly string[]> {
  const local = await client.sensitiveSubtrees().catch(undefinedFor('unimplemented', 'permission_denied'));
  if (hosts === undefined && (local === undefined || (await client.memberList()).members.length > 1))
    return [''];
  return [...new Set([...(local ?? []), ...sensitiveSubtrees(hosts ?? [])])];
}
