import { storeOf } from '../../backends/index.ts';
import {
  commandWithOtherPorts,
  type DaemonFlags,
  dataDirectory,
  logsIn,
  namedStateDirectory,
  sourceSpec,
} from '../../config/index.ts';
import { assert } from '../../lib/index.ts';
import { importRenderApi, type RenderApi } from '../../server/index.ts';
import { watchCertificateProblems } from './certificate-problems.ts';
import type { DaemonContext } from './context.ts';
import { type AccessPolicy, createExposure, listensWithTls } from './listeners.ts';
import { listenPrivately } from './private-sockets.ts';
import type { DaemonServer } from './server.ts';

/**
 * The server of a daemon that has neither a member nor a proxy. If --listen-client-urls is given, it serves the
 * renderer's state there, for other hosts and health checks; otherwise it opens no port.
 */
export async function createRenderOnlyServer(
  conflicts: readonly string[],
  access: AccessPolicy,
  { config, flags, clock, log, lifecycle }: DaemonContext,
): Promise<DaemonServer> {
  const { adminGroup, browsers } = access;
  const directory = namedStateDirectory(flags) ?? dataDirectory(flags);
  const tls = listensWithTls(flags)
    ? await (await import('./tls.ts')).loadClientTls(flags, directory, {
        clock,
        log,
        stopped: lifecycle.stopped,
      })
    : undefined;
  const ownProblems = await watchCertificateProblems({ flags, clock }, tls);
  const exposure = createExposure(flags);
  let api: RenderApi | undefined;
  return {
    ownProblems,
    rendererFlags: flags,
    tls,
    exposure,
    conflicts: () => conflicts,
    async serve(render) {
      assert(render !== undefined, 'a daemon without a store renders');
      const options = {
        render,
        ownProblems,
        stores: etcdUrls(flags),
        browsers: browsers.clients,
        hasStoreCredentials: logsIn(flags),
        adminGroup,
        clock,
        log,
        tls,
      };
      if (config.clientUrlsGiven) {
        api = new (await importRenderApi()).RenderApi(options);
        const suggestion = commandWithOtherPorts(process.argv.slice(2), flags);
        for (const url of flags['listen-client-urls']) {
          const bound = await api.listen(url, suggestion);
          exposure.add('render', url, bound);
          await listenPrivately(api, url, bound, access, { flags, log });
        }
      }
      return async () => (await importRenderApi()).renderOnlyGrpc(options);
    },
    close: async () => await api?.close(),
  };
}

/** The URLs of the backend, if that is etcd. */
function etcdUrls(flags: DaemonFlags): string[] {
  const source = storeOf(sourceSpec(flags));
  if (source.type !== 'etcdv3') return [];
  return source.endpoints.map((endpoint) => (endpoint.includes('://') ? endpoint : `http://${endpoint}`));
}
