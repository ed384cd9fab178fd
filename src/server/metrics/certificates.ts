import { X509Certificate } from 'node:crypto';
import type { ListenerTls } from '../listener/tls-files.js';
import type { Sample } from '../metrics-registry/metric.js';
import type { Registry } from '../metrics-registry/registry.js';

type TlsSource = (() => Promise<ListenerTls>) | undefined;

/** Registers the expiry times of the client and peer certificates, labeled with the flag that names each file. */
export function registerCertificateMetrics(registry: Registry, clients: TlsSource, peers: TlsSource): void {
  const description = {
    name: 'confetd_certificate_expiry_timestamp_seconds',
    help: 'When the certificate that the flag names expires.',
    labelNames: ['flag'],
  };
  registry.gauge(description, () => certificateExpiries(clients, peers));
}

/** When each certificate expires, in Unix seconds. */
export async function certificateExpiries(clients: TlsSource, peers: TlsSource): Promise<Sample<number>[]> {
  const samples: Sample<number>[] = [];
  for (const [prefix, latest] of [
    ['--', clients],
    ['--peer-', peers],
  ] as const) {
    if (latest === undefined) continue;
    const { cert, ca } = await latest();
    samples.push([expirySeconds(cert), { flag: `${prefix}cert-file` }]);
    if (ca !== undefined) samples.push([expirySeconds(ca), { flag: `${prefix}trusted-ca-file` }]);
  }
  return samples;
}

function expirySeconds(pem: Buffer): number {
  return Date.parse(new X509Certificate(pem).validTo) / 1000;
}
