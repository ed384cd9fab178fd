/** What Kubernetes appends to the name of a service, for the variables that it sets in every pod of the namespace. */
const SERVICE_SUFFIX =
  /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT(?:_\d+_[A-Z]+(?:_(?:PROTO|PORT|ADDR))?)?)$/;

/** Removes the variables that describe Kubernetes services, such as ETCD_PORT for a service named `etcd`. */
export function withoutServiceVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const describesService = (name: string): boolean =>
    SERVICE_SUFFIX.test(name) && name.replace(SERVICE_SUFFIX, '_SERVICE_HOST') in env;
  return Object.fromEntries(Object.entries(env).filter(([name]) => !describesService(name)));
}
