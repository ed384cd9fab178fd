import tls, { type SecureContext } from 'node:tls';

/*
 * Go and curl trust the CAs that are installed on the host, but Node.js trusts only its own list. Its remedies would
 * also apply to peers: `tls.setDefaultCACertificates`, and `--use-system-ca`, which doubles the time of every start. So
 * each kind of connection that trusts the host's CAs asks for them here.
 */

interface ClientSettings {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
  readonly skipVerify?: boolean;
}

/** By client certificate, which is always read together with its key. Creating a context takes about 30 ms. */
const contexts = new WeakMap<object, SecureContext>();
const NO_CERTIFICATE = {};

/**
 * Returns the option of `tls.connect` with which a client trusts the host's CAs, beside those of Node.js and
 * NODE_EXTRA_CA_CERTS. The option includes the client's certificate. The result is empty if a CA is given, or if nothing is
 * verified. Node.js reads the host's CAs once, at the first call.
 */
export function hostCaOption({ ca, cert, key, skipVerify }: ClientSettings = {}): {
  readonly secureContext?: SecureContext;
} {
  if (ca !== undefined || skipVerify === true) return {};
  const secureContext = contexts.getOrInsertComputed(cert ?? NO_CERTIFICATE, () => {
    const trusted = new Set([...tls.getCACertificates('default'), ...tls.getCACertificates('system')]);
    return tls.createSecureContext({ ca: [...trusted], cert, key });
  });
  return { secureContext };
}
