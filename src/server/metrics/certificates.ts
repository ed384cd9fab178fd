import { X509Certificate } from 'node:crypto';
import { Gauge, type Registry } from 'prom-client';
import type { ListenerTls } from '../listener/tls-files.js';

type Latest = (() => Promise<ListenerTls>) | undefined;

/** Registers when the certificates of the client URLs, and of the peer URLs, expire, by the flag that names each. */
export function registerCertificateMetrics(registry: Registry, clients: Latest, peers: Latest): void {
  new Gauge({
    name: 'confetd_certificate_expiry_timestamp_seconds',
    help: 'Unix time when the certificate, or the CA certificate, that a flag names expires.',
    labelNames: ['flag'],
    registers: [registry],
    async collect() {
      this.reset();
      for (const [prefix, latest] of [
        ['--', clients],
        ['--peer-', peers],
      ] as const) {
        if (latest === undefined) continue;
        const { cert, ca } = await latest();
        this.set({ flag: `${prefix}cert-file` }, expiryOf(cert));
        if (ca !== undefined) this.set({ flag: `${prefix}trusted-ca-file` }, expiryOf(ca));
      }
    },
  });
}

function expiryOf(pem: Buffer): number {
  return Date.parse(new X509Certificate(pem).validTo) / 1000;
}
