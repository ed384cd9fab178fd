import { lookAtListeners, type RenewableTls } from '../listener/tls-files.ts';
import type { Registry } from '../metrics-registry/registry.ts';

/** Registers the expiry times of the client and peer certificates, labeled with the flag that names each file. */
export function registerCertificateMetrics(
  registry: Registry,
  clients: RenewableTls | undefined,
  peers: RenewableTls | undefined,
): void {
  const description = {
    name: 'confetd_certificate_expiry_timestamp_seconds',
    help: 'When the certificate that the flag names expires.',
    labelNames: ['flag'],
  };
  registry.gauge(description, async () =>
    (await lookAtListeners(clients, peers)).map(({ flag, expiresMs }) => [expiresMs / 1000, { flag }]),
  );
}
