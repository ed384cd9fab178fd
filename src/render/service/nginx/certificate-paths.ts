import { type Configuration, childrenOf, modulesOf, type Statement } from './configuration.js';
import { resolveFrom } from './files.js';

/** A certificate and the key that a server uses with it. */
export interface CertificatePaths {
  /** Absolute, but not normalized. Undefined if it has a variable, or names no file, as `data:…` and `engine:…` do. */
  readonly certificate: string | undefined;
  readonly key: string | undefined;
  /** The `server` block, with its `listen` and `server_name` directives. */
  readonly server: Statement;
}

/** Returns the pairs of all servers. A server inherits the certificates and the keys separately, and pairs them in order. */
export function findCertificatePaths(configuration: Configuration): readonly CertificatePaths[] {
  const toPath = (statement: Statement | undefined): string | undefined => {
    const value = statement?.args[0];
    if (value === undefined || /\$|^(?:data|engine|store):/.test(value)) return undefined;
    return resolveFrom(configuration.directory, value);
  };
  return modulesOf(configuration).flatMap((module) => {
    const inheriting = (name: string) => {
      const inherited = childrenOf(module, name);
      return (server: Statement): readonly Statement[] => {
        const own = childrenOf(server, name);
        return own.length > 0 ? own : inherited;
      };
    };
    const [certificatesOf, keysOf] = [inheriting('ssl_certificate'), inheriting('ssl_certificate_key')];
    return childrenOf(module, 'server').flatMap((server) => {
      const keys = keysOf(server);
      return certificatesOf(server).map((certificate, index) => ({
        certificate: toPath(certificate),
        key: toPath(keys[index]),
        server,
      }));
    });
  });
}
