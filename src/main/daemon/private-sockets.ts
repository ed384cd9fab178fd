import { chmod } from 'node:fs/promises';
import { isTlsUrl, messageOf } from '../../lib/index.ts';
import { preparePrivateSocket } from '../../lib/local-socket/index.ts';
import type { BoundAddress } from '../../server/index.ts';
import type { DaemonContext } from './context.ts';
import { type AccessPolicy, needsClientCertificate } from './listeners.ts';

interface ClientListener {
  listen(url: string, suggestion: string): Promise<unknown>;
}

/**
 * Where the gate refuses all local TCP clients, serves a client URL on a private socket too. A URL that needs a
 * certificate has no such socket, which would bypass the certificate. Never rejects: other hosts can still be served.
 */
export async function listenPrivately(
  api: ClientListener,
  url: string,
  bound: BoundAddress,
  { refusesLocalTcp }: AccessPolicy,
  { flags, log }: Pick<DaemonContext, 'flags' | 'log'>,
): Promise<void> {
  if (!refusesLocalTcp() || bound.path !== undefined || needsClientCertificate(url, flags)) return;
  try {
    const path = preparePrivateSocket(bound, process.env);
    await api.listen(`${isTlsUrl(url) ? 'unixs' : 'unix'}://${path}`, '');
    await chmod(path, 0o600);
  } catch (error) {
    log.warn(
      {},
      `can't create the private socket for ${url} (${messageOf(error)}): set CONFETD_RUNTIME_DIR to a writable directory, for both confetd and confetctl`,
    );
  }
}
