/** For programs that may end without a connection: the protocol and Node's TLS are slow to load. */
export const importClient = () => import('./client.ts');
export const importTlsOptions = () => import('./tls-options.ts');
