import { sourceClient } from '../../../src/backends/etcdv3/open-client.ts';
import { RelayedClient, RelayServer } from '../../../src/backends/etcdv3/relay.ts';
import { EtcdV3Source } from '../../../src/backends/etcdv3/source.ts';
import type { ClientOptions } from '../../../src/client/pool.ts';

/** A source that reads through the relay, as in a daemon. Whatever passes between threads there is cloned here. */
export function etcdV3Source(options: ClientOptions & { readonly pageSize?: number }): EtcdV3Source {
  const client = sourceClient(options);
  const { methods } = new RelayServer({
    client: async () => client,
    deliver: (id, notices) => relayed.receive(id, structuredClone(notices)),
  });
  const opened = methods.openCluster();
  const relayed = new (class extends RelayedClient {
    override close(): void {
      super.close();
      client.close();
    }
  })({
    range: (...args) =>
      opened.then(() => methods.range(...structuredClone(args))).then((result) => structuredClone(result)),
    encodedRange: (...args) =>
      opened
        .then(() => methods.encodedRange(...structuredClone(args)))
        .then((result) => structuredClone(result)),
    watch: (...args) => void opened.then(() => methods.watch(...structuredClone(args))),
    requestProgress: (id) => void opened.then(() => methods.requestProgress(id)),
    clusterStatus: (endpoint) => opened.then(() => methods.clusterStatus(endpoint)),
    cancel: (...args) => void opened.then(() => methods.cancel(...args)),
  });
  return new EtcdV3Source({ ...options, client: relayed });
}
