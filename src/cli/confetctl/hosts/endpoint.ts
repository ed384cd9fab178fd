// The host of the endpoint. A plain `put --wait` loads this file, so it imports nothing of the fleet.

import type { Client } from '../../../client/index.ts';
import { undefinedFor } from '../../../lib/index.ts';
import type { RenderHostResponse } from '../../../proto/generated/render.ts';
import { failure } from '../../exit-error.ts';
import { badArguments, type Invocation } from '../invocation/command.ts';

/** Undefined if the server renders no files, or hides its renderer from this caller. */
export function hostAt(client: Client): Promise<RenderHostResponse | undefined> {
  return client.renderHost().catch(undefinedFor('unimplemented', 'permission_denied'));
}

/** With several endpoints, chance would decide which host --local means. */
export function requireSingleEndpoint({ globals: { endpoints } }: Invocation): void {
  if (endpoints.length > 1)
    throw badArguments(
      `--local needs a single endpoint: choose one of ${endpoints.join(', ')} with --endpoints`,
    );
}

/** The host that --local selects. Fails if the endpoint is no host. */
export async function endpointHost(invocation: Invocation): Promise<RenderHostResponse> {
  requireSingleEndpoint(invocation);
  const host = await (await invocation.client()).renderHost().catch(undefinedFor('unimplemented'));
  if (host !== undefined) return host;
  throw failure('this server renders no files: without --local, the command asks the hosts that do');
}
