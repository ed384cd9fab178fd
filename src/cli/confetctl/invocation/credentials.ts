import {
  credentialsInVariables,
  flag,
  passwordOfLogin,
  passwordsOfUrls,
  wholeValue,
} from '../../../lib/flags/index.ts';
import type { CliDeps } from './deps.ts';

export const PASS_ENV_FLAG = flag.list(
  'variable with a password, such as ETCDCTL_USER, that a command after -- inherits nevertheless; may be repeated',
  { separator: ',' },
);

/** The flags of both APIs that can hold a password. */
const SECRETS = {
  user: passwordOfLogin,
  username: passwordOfLogin,
  password: wholeValue,
  endpoints: passwordsOfUrls,
};

/** Keeps the variables from which confetctl has read a password from the programs that it runs. */
export function protectPasswords(
  settings: {
    readonly values: { readonly 'pass-env': readonly string[] };
    readonly variables: ReadonlyMap<string, string>;
  },
  deps: Pick<CliDeps, 'env' | 'protectCredentials'>,
): void {
  const credentials = credentialsInVariables(settings.variables, deps.env, SECRETS);
  deps.protectCredentials?.(credentials, settings.values['pass-env']);
}
