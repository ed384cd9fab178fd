import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { connect, createSecureContext, type TLSSocket } from 'node:tls';
import { createCertificate } from '../../../src/lib/net/x509.ts';

/** A self-signed certificate and its key, in PEM format. */
export interface KeyPair {
  readonly serial: number;
  readonly crt: string;
  readonly key: string;
}

let lastSerial = 0;

/**
 * Each pair has a new key. The default serial number is higher than the defaults before it, so it depends on the test
 * files that this process has run.
 */
export async function issueKeyPair(serial = ++lastSerial): Promise<KeyPair> {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const crt = await createCertificate({
    subject: 'site',
    issuer: 'site',
    publicKey,
    signer: privateKey,
    serial: serial.toString(16).padStart(8, '0'),
    validFromMs: Date.UTC(2020, 0, 1),
    validToMs: Date.UTC(2049, 11, 31),
  });
  return { serial, crt, key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString() };
}

/** Shared, because creating one costs more than a handshake. */
const secureContext = createSecureContext();

/** Trusts any certificate. The handshake still fails unless the server has the matching key. */
export function connectTls(port: number): TLSSocket {
  return connect({ port, host: '127.0.0.1', secureContext, rejectUnauthorized: false });
}

/** The serial number of the certificate that a server presents now. */
export async function servedSerial(port: number): Promise<number> {
  const socket = connectTls(port);
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(10_000) });
    return Number.parseInt(socket.getPeerCertificate().serialNumber, 16);
  } finally {
    socket.destroy();
  }
}
