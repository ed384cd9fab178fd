import { type FlagSet, flag } from '../lib/flags/index.ts';
import { under } from './headings.ts';

/** The flags for TLS on client URLs and peer URLs. */
export const TLS_FLAGS = {
  ...under('TLS for clients', {
    'cert-file': flag.string('certificate for https:// client URLs (PEM)'),
    'key-file': flag.string('private key of --cert-file (PEM)'),
    'trusted-ca-file': flag.string(
      'CA certificates to verify clients with (PEM); https:// URLs then require a client certificate',
    ),
    'client-cert-auth': flag.boolean('require clients to present a certificate signed by --trusted-ca-file'),
    'client-crl-file': flag.string('list of revoked client certificates (PEM or DER)'),
    'client-cert-allowed-cn': flag.values(
      'accept only clients whose certificate has one of these common names',
    ),
    'client-cert-allowed-hostname': flag.values(
      'accept only clients whose certificate is for one of these hosts',
    ),
    'auto-tls': flag.boolean(
      'create a self-signed certificate for https:// client URLs if there is no --cert-file',
    ),
    'client-cert-file': flag.string(
      'certificate that this daemon presents to client ports; default --cert-file',
    ),
    'client-key-file': flag.string('private key of --client-cert-file (PEM)'),
  }),
  ...under('TLS between members', {
    'peer-cert-file': flag.string('certificate for https:// peer URLs (PEM)'),
    'peer-key-file': flag.string('private key of --peer-cert-file (PEM)'),
    'peer-trusted-ca-file': flag.string('CA certificates to verify other members with (PEM)'),
    'peer-client-cert-auth': flag.boolean(
      'require other members to present a certificate signed by --peer-trusted-ca-file',
    ),
    'peer-client-cert-file': flag.string(
      'certificate that this member presents to other members; default --peer-cert-file',
    ),
    'peer-client-key-file': flag.string('private key of --peer-client-cert-file (PEM)'),
    'peer-crl-file': flag.string('list of revoked peer certificates (PEM or DER)'),
    'peer-cert-allowed-cn': flag.values(
      'accept only members whose certificate has one of these common names',
    ),
    'peer-cert-allowed-hostname': flag.values(
      'accept only members whose certificate is for one of these hosts',
    ),
    'peer-auto-tls': flag.boolean(
      "create a self-signed certificate for https:// peer URLs if there is no --peer-cert-file; encrypts, but doesn't authenticate",
    ),
  }),
  ...under('TLS for both', {
    'insecure-listen': flag.boolean(
      "don't warn about ports that are open to the network without TLS or authentication",
    ),
    'self-signed-cert-validity': flag.integer(
      'years for which certificates of --auto-tls and --peer-auto-tls are valid',
      { min: 1, max: 100, default: 10 },
    ),
    'cipher-suites': flag.values('cipher suites to accept, named as in etcd; default: those of Node.js'),
    'tls-min-version': flag.string('oldest TLS version to accept: TLS1.2 or TLS1.3', {
      default: 'TLS1.2',
      oneOf: ['TLS1.2', 'TLS1.3'],
    }),
    'tls-max-version': flag.string('newest TLS version to use: TLS1.2 or TLS1.3', {
      default: 'TLS1.3',
      oneOf: ['TLS1.2', 'TLS1.3'],
    }),
  }),
  // Flags of etcd 2. They are known so that they can be rejected: ignoring them would leave the port open to everyone.
  'ca-file': flag.string('not supported', { hidden: true }),
  'peer-ca-file': flag.string('not supported', { hidden: true }),
} satisfies FlagSet;

/** All flags that name a certificate, a key or a revocation list. */
export const TLS_FILE_FLAGS = [
  'cert-file',
  'key-file',
  'trusted-ca-file',
  'client-cert-file',
  'client-key-file',
  'client-crl-file',
  'peer-cert-file',
  'peer-key-file',
  'peer-trusted-ca-file',
  'peer-client-cert-file',
  'peer-client-key-file',
  'peer-crl-file',
] as const;
