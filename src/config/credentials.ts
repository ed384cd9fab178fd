// Finds the passwords and tokens among confetd's settings.

import type { Credential } from '../lib/credentials/index.ts';
import {
  credentialsInVariables,
  type FindSecrets,
  type FlagValue,
  passwordOfLogin,
  passwordsOfUrls,
  wholeValue,
} from '../lib/flags/index.ts';
import { type Backend, type Layer, usesBackend } from './layers.ts';

const FLAG_SECRETS = {
  password: wholeValue,
  username: passwordOfLogin,
  // For a member, this flag is etcd's, and names a type of token.
  'auth-token': (value) => (/^(simple|jwt)(,|$)/.test(value) ? [] : wholeValue(value)),
  'secret-id': wholeValue,
  'user-id': wholeValue,
  node: passwordsOfUrls,
  // In a command, a space ends an address.
  backend: (value) => (value.startsWith('command=') ? value.split(/\s/) : [value]).flatMap(passwordsOfUrls),
  discovery: passwordsOfUrls,
  'discovery-proxy': passwordsOfUrls,
  'discovery-password': wholeValue,
} satisfies Readonly<Record<string, FindSecrets>>;

/** The variables of a backend's own client that can hold a secret. */
const BACKEND_SECRETS: Partial<Record<Backend, Readonly<Record<string, FindSecrets>>>> = {
  consul: {
    CONSUL_HTTP_TOKEN: wholeValue,
    CONSUL_HTTP_AUTH: passwordOfLogin,
    CONSUL_HTTP_ADDR: passwordsOfUrls,
  },
  vault: {
    VAULT_TOKEN: wholeValue,
    VAULT_HEADERS: wholeValue,
    VAULT_ADDR: passwordsOfUrls,
    VAULT_AGENT_ADDR: passwordsOfUrls,
  },
  etcd: { ETCDCTL_PEERS: passwordsOfUrls },
};

/**
 * Returns the credentials in the flags and in the variables that confetd reads, also in those that a flag overrides.
 * `variables` has the flag that each variable stands for.
 */
export function findCredentials(
  values: Readonly<Record<string, FlagValue>>,
  layers: readonly Layer[],
  variables: ReadonlyMap<string, string>,
  env: NodeJS.ProcessEnv,
): readonly Credential[] {
  // confd reads Redis's password from --client-key.
  const isKeyPassword = usesBackend({ layers }, 'redis') && values['client-cert'] === '';
  const ofFlags = { ...FLAG_SECRETS, ...(isKeyPassword && { 'client-key': wholeValue }) };
  const ofBackends = layers.flatMap(({ backend }) => Object.entries(BACKEND_SECRETS[backend] ?? {}));
  // The token of a new cluster is often its name, which messages should show.
  const unmasked = [...variables].flatMap(([name, flag]) =>
    flag === 'initial-cluster-token' ? { name, secrets: [] } : [],
  );
  const found = [
    ...Object.entries(ofFlags).map(([flag, find]) => ({
      name: `--${flag}`,
      secrets: [values[flag] ?? ''].flat().map(String).flatMap(find),
    })),
    ...ofBackends.map(([name, find]) => ({ name, secrets: find(env[name] ?? '') })),
    ...credentialsInVariables(variables, env, ofFlags),
  ];
  return [...found.filter(({ secrets }) => secrets.length > 0), ...unmasked];
}
