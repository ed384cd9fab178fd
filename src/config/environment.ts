import { overriddenWarning } from '../lib/flags/index.ts';
import type { Backend, Layer } from './layers.ts';

/** What Kubernetes appends to the name of a service, for the variables that it sets in every pod of the namespace. */
const SERVICE_SUFFIX =
  /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT(?:_\d+_[A-Z]+(?:_(?:PROTO|PORT|ADDR))?)?)$/;

/** Removes the variables that describe Kubernetes services, such as ETCD_PORT for a service named `etcd`. */
export function withoutServiceVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const describesService = (name: string): boolean =>
    SERVICE_SUFFIX.test(name) && name.replace(SERVICE_SUFFIX, '_SERVICE_HOST') in env;
  return Object.fromEntries(Object.entries(env).filter(([name]) => !describesService(name)));
}

/** All that confd 0.16.0 reads with its prefix: see processEnv in its config.go. */
const CONFD_VARIABLES = ['CONFD_CLIENT_CAKEYS', 'CONFD_CLIENT_CERT', 'CONFD_CLIENT_KEY'];

/** Whether a variable has confd's prefix, but no effect on confd 0.16.0. */
export function isIgnoredByConfd(name: string): boolean {
  return name.startsWith('CONFD_') && !CONFD_VARIABLES.includes(name);
}

/** The variables of a backend's own client that stand for a flag. */
const BACKEND_VARIABLES: Partial<Record<Backend, Readonly<Record<string, keyof Layer>>>> = {
  consul: {
    CONSUL_HTTP_ADDR: 'node',
    CONSUL_HTTP_TOKEN: 'auth-token',
    CONSUL_HTTP_TOKEN_FILE: 'auth-token',
    CONSUL_CACERT: 'client-ca-keys',
    CONSUL_CAPATH: 'client-ca-keys',
    CONSUL_CLIENT_CERT: 'client-cert',
    CONSUL_CLIENT_KEY: 'client-key',
  },
  vault: {
    VAULT_ADDR: 'node',
    VAULT_AGENT_ADDR: 'node',
    VAULT_TOKEN: 'auth-token',
    VAULT_CACERT: 'client-ca-keys',
    VAULT_CACERT_BYTES: 'client-ca-keys',
    VAULT_CAPATH: 'client-ca-keys',
    VAULT_CLIENT_CERT: 'client-cert',
    VAULT_CLIENT_KEY: 'client-key',
  },
};

/** Returns a warning for each variable of Consul or Vault that a flag overrides with another value. */
export function backendVariableConflicts(
  layers: readonly Layer[],
  env: NodeJS.ProcessEnv,
): readonly string[] {
  const withoutScheme = (text: string) => text.replace(/^https?:\/\//, '');
  return layers.flatMap((layer) =>
    Object.entries(BACKEND_VARIABLES[layer.backend] ?? {}).flatMap(([variable, name]) => {
      const [own, other] = [String(layer[name]), env[variable] ?? ''].map(withoutScheme);
      const winner = name === 'node' && layer.location !== '' ? `--backend ${layer.backend}=…` : `--${name}`;
      return own === '' || other === '' || own === other ? [] : [overriddenWarning(variable, winner)];
    }),
  );
}
