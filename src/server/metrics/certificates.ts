import { X509Certificate } from 'node:crypto';
import { Gauge, type Registry } from 'prom-client';
import type { ListenerTls } from '../listener/tls-files.js';

type TlsSource = (() => Promise<ListenerTls>) | undefined;

/** Registers the expiry times of the client and peer certificates, labeled with the flag that names each file. */
export function registerCertificateMetrics(registry: Registry, clients: TlsSource, peers: TlsSource): void {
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
        this.set({ flag: `${prefix}cert-file` }, expirySeconds(cert));
        if (ca !== undefined) this.set({ flag: `${prefix}trusted-ca-file` }, expirySeconds(ca));
      }
    },
  });
}

function expirySeconds(pem: Buffer): number {
  return Date.parse(new X509Certificate(pem).validTo) / 1000;
}
