import { formatServerAddress, isLoopback, isTlsUrl } from '../../lib/index.ts';
import type { BoundAddress } from './listen-url.ts';

/** For each service, what anyone who can connect without authentication is able to do. */
const RISKS = {
  clients: 'read and change all keys, and so the files made from them',
  /** A proxy doesn't know whether its cluster has users. */
  proxy: 'reach the cluster, and read and change all keys unless it has authentication enabled',
  /** The API of a daemon that only renders files. */
  render: 'see what is rendered',
  peers: 'act as a member and change all keys',
} as const;

type Service = keyof typeof RISKS;

const LOOPBACK_HINT = ', or listen on this machine only: --listen-client-urls http://127.0.0.1:2379';
const FIREWALL_HINT = 'if a firewall protects this port, --insecure-listen ends this warning';

interface ExposedPort {
  readonly service: Service;
  readonly address: string;
  readonly encrypted: boolean;
}

export interface ExposureOptions {
  /** --insecure-listen: suppresses all warnings. */
  readonly insecureListen: boolean;
  /** Whether https:// client ports require a client certificate. */
  readonly requiresClientCertificate: boolean;
  /** Whether https:// peer ports require a client certificate. */
  readonly requiresPeerCertificate: boolean;
  readonly isAuthEnabled: () => boolean;
}

/** The ports of this daemon that other machines can reach, and whether they are protected. */
export class Exposure {
  readonly #options: ExposureOptions;
  readonly #ports: ExposedPort[] = [];

  constructor(options: ExposureOptions) {
    this.#options = options;
  }

  /** Records a port. `url` is the configured URL, and `bound` is the address that it was bound to. */
  add(service: Service, url: string, bound: BoundAddress): void {
    if (bound.path !== undefined || isLoopback(bound.host)) return;
    this.#ports.push({ service, address: formatServerAddress(bound), encrypted: isTlsUrl(url) });
  }

  /** The member's client ports through which anybody may write keys, whatever --insecure-listen says. */
  openClientPorts(): readonly string[] {
    return this.#ports.flatMap((port) =>
      port.service === 'clients' && !this.#authenticates(port) ? port.address : [],
    );
  }

  /** Returns a warning, with a remedy, for each group of unprotected ports; none with --insecure-listen. */
  readonly warnings = (): string[] => {
    if (this.#options.insecureListen) return [];
    const services = Object.keys(RISKS) as Service[];
    return services.flatMap((service) => {
      const ports = this.#ports.filter((port) => port.service === service);
      const open = ports.filter((port) => !this.#authenticates(port));
      const unencrypted = ports.filter((port) => this.#authenticates(port) && !port.encrypted);
      const remedy = `run \`confetctl certs init\` for TLS with certificates${service === 'peers' ? '' : LOOPBACK_HINT}; ${FIREWALL_HINT}`;
      return [
        ...formatWarning(
          open,
          `open to the network without ${service === 'proxy' ? 'TLS with client certificates' : 'authentication'}: whoever connects can ${RISKS[service]}; ${remedy}`,
        ),
        ...formatWarning(
          unencrypted,
          `not encrypted: whoever can read the network traffic sees keys and passwords; ${remedy}`,
        ),
      ];
    });
  };

  #authenticates({ service, encrypted }: ExposedPort): boolean {
    if (service === 'peers') return encrypted && this.#options.requiresPeerCertificate;
    const needsCertificate = encrypted && this.#options.requiresClientCertificate;
    return needsCertificate || (service === 'clients' && this.#options.isAuthEnabled());
  }
}

function formatWarning(ports: readonly ExposedPort[], warning: string): string[] {
  return ports.length === 0 ? [] : [`${ports.map(({ address }) => address).join(', ')}: ${warning}`];
}
