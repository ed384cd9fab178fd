/** The versions of etcd whose API clients can rely on. */
export interface ApiVersions {
  /** Such as 3.6.17. */
  readonly server: string;
  /** The common version of all members, such as 3.6.0. */
  readonly cluster: string;
  /** The version of the stored data. etcd has reported it since 3.6; undefined for older versions. */
  readonly storage?: string;
}

/** Returns the versions that an etcd of version `server` reports. */
export function apiVersions(server: string): ApiVersions {
  const [major = 0, minor = 0] = server.split('.').map(Number);
  const cluster = `${major}.${minor}.0`;
  return major > 3 || minor >= 6 ? { server, cluster, storage: cluster } : { server, cluster };
}
