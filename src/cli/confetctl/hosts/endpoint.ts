// The host of the endpoint. A plain `put --wait` loads this file, so it imports nothing of the fleet.

import type { Client } from '../../../client/index.js';
import { codeOf } from '../../../lib/index.js';
import type { RenderHostResponse } from '../../../proto/generated/render.js';
import { badArguments, type Invocation } from '../command.js';
import { ifImplemented } from '../request.js';

/** The value of `--hosts` that selects the endpoint's host. */
export const ENDPOINT = '@endpoint';

/** Undefined if the server renders no files, or hides its renderer from this caller. */
export function hostAt(client: Client): Promise<RenderHostResponse | undefined> {
  return client.renderHost().catch((error: unknown) => {
    if (codeOf(error) === 'unimplemented' || codeOf(error) === 'permission_denied') return undefined;
    throw error;
  });
}

/** The host that {@link ENDPOINT} selects. Fails if there are several endpoints, or if the endpoint is no host. */
export async function endpointHost(invocation: Invocation): Promise<RenderHostResponse> {
  const { endpoints } = invocation.globals;
  if (endpoints.length > 1)
    throw badArguments(
      `--hosts ${ENDPOINT} needs a single endpoint: choose one of ${endpoints.join(', ')} with --endpoints`,
    );
  return await ifImplemented(
    (await invocation.client()).renderHost(),
    `this server renders no files: without --hosts ${ENDPOINT}, the command asks the hosts that do`,
  );
}
