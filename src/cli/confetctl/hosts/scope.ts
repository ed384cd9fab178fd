// Whom `status`, `why` and `wait` ask: one daemon for its own files, and the store for the other hosts.

import { flag } from '../../../lib/flags/index.ts';
import { parseUnixUrl } from '../../../lib/index.ts';
import type { RenderHostResponse } from '../../../proto/generated/render.ts';
import type { Invocation } from '../invocation/command.ts';
import { GLOBAL_FLAGS, type Globals } from '../invocation/globals.ts';
import { hostAt } from './endpoint.ts';

export const LOCAL_FLAG = flag.boolean('only the daemon that is asked, and no other host');

const LOOPBACK_ENDPOINT = /^(https?:\/\/)?(localhost|127(\.\d+){3}|\[::1\]):/;

/** At least one of `daemon` and `store` is defined. Each is the command's invocation, with the settings that lead there. */
export interface Scope {
  /** Undefined if no daemon shows its files to this caller, as when the endpoint is an etcd server. */
  readonly daemon: Invocation | undefined;
  /** Undefined if only the daemon is concerned: with --local, or because it is the only host. The store may be down. */
  readonly store: Invocation | undefined;
}

/** Needs no quorum. With `local`, sends no request, so the caller's first one fails if there is no daemon. */
export async function findScope(
  invocation: Invocation,
  { local }: { readonly local: boolean },
): Promise<Scope> {
  if (local) return { daemon: invocation, store: undefined };
  const host = await firstHost(invocation);
  if (host === undefined) return { daemon: undefined, store: invocation };
  return { daemon: invocation, store: host.isOnly ? undefined : storeOf(invocation, host) };
}

/** Leads to the store even if a scope has none, for what only the store can do, such as a drain. */
export async function findStore(invocation: Invocation): Promise<Invocation> {
  const host = await firstHost(invocation);
  const lacksStore = host?.isOnly === true && host.isRenderOnly;
  return host === undefined || lacksStore ? invocation : storeOf(invocation, host);
}

/** Asks all endpoints at once, because some may be down or render no files. */
async function firstHost(invocation: Invocation): Promise<RenderHostResponse | undefined> {
  const { endpoints } = invocation.globals;
  if (endpoints.length <= 1) return await hostAt(await invocation.client());
  const answers = endpoints.map(async (endpoint) => {
    const client = await invocation.createClient([endpoint]);
    return await client.renderHost();
  });
  // If no endpoint can be reached, the first request to the store says why.
  return await Promise.any(answers).catch(() => undefined);
}

/**
 * Neither a daemon's socket nor the port of a daemon that only renders serves keys, so the daemon says where its store
 * is. Its addresses and paths are valid only on its own host. Elsewhere, its port refuses keys, and names the store.
 */
function storeOf(invocation: Invocation, host: RenderHostResponse): Invocation {
  const isRedirected = invocation.globals.endpoints.every(
    (endpoint) =>
      parseUnixUrl(endpoint) !== undefined || (host.isRenderOnly && LOOPBACK_ENDPOINT.test(endpoint)),
  );
  return isRedirected ? invocation.at(storeSettings(invocation.globals, host.storeFlags)) : invocation;
}

/** The caller's own TLS files take precedence. The daemon's --user is left out, because it would prompt for a password. */
function storeSettings(own: Globals, storeFlags: readonly string[]): Partial<Globals> {
  const proposed = (name: string) =>
    storeFlags.find((text) => text.startsWith(`--${name}=`))?.slice(`--${name}=`.length);
  return {
    endpoints: proposed('endpoints')?.split(',') ?? GLOBAL_FLAGS.endpoints.default,
    ...(own.cert === '' && { cert: proposed('cert') ?? '', key: proposed('key') ?? '' }),
    ...(own.cacert === '' && {
      cacert: proposed('cacert') ?? '',
      'insecure-skip-tls-verify':
        own['insecure-skip-tls-verify'] || storeFlags.includes('--insecure-skip-tls-verify'),
    }),
  };
}
