import { ConfetdError, systemCode } from '../../../lib/index.js';
import { type Log, silentLog } from '../../../lib/io/index.js';
import type { PollPorts } from '../polling.js';
import type { LatestTls } from '../tls.js';
import { type KeyStore, RereadSource } from '../relisting.js';
import type { RemoteSpec, RemoteStore } from './spec.js';

export type RemotePorts = PollPorts & { readonly log?: Log };

/** Opens a source for another store. Each store's client is loaded on demand. */
export async function openRemote(
  spec: RemoteSpec,
  ports: RemotePorts,
  tls?: LatestTls,
): Promise<RereadSource> {
  const { clock, random } = ports;
  const { intervalMs, watch, timing } = spec;
  return new RereadSource(await storeOf(spec, ports, tls), { clock, random, intervalMs, watch, timing });
}

async function storeOf(spec: RemoteStore, ports: RemotePorts, tls?: LatestTls): Promise<KeyStore> {
  const { clock, log = silentLog } = ports;
  switch (spec.type) {
    case 'consul': {
      const { ConsulStore, tokenOf } = await import('../consul/store.js');
      // A token file that can't be read is reported at the start.
      await tokenOf(spec);
      return new ConsulStore(spec, clock, tls);
    }
    case 'redis': {
      const { RedisStore } = await withPackage('@redis/client', () => import('../redis/store.js'));
      return new RedisStore(spec, tls);
    }
    case 'vault': {
      const { VaultStore } = await import('../vault/store.js');
      return new VaultStore(spec, { ...ports, log }, tls);
    }
  }
}

/** Loads a module that needs an optional dependency, and names the package if it isn't installed. */
export async function withPackage<Module>(name: string, load: () => Promise<Module>): Promise<Module> {
  try {
    return await load();
  } catch (error) {
    if (!/^(ERR_)?MODULE_NOT_FOUND$/.test(systemCode(error) ?? '')) throw error;
    throw new ConfetdError('usage', `this backend needs the package ${name}: run \`npm install ${name}\``, {
      cause: error,
    });
  }
}
