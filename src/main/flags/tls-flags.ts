import type { Origin } from '../../lib/flags/index.js';
import { type FlagSet, flag } from '../../lib/flags/index.js';
import { ConfetdError } from '../../lib/index.js';
import type { TlsProtocol } from '../../server/index.js';
import type { DAEMON_FLAGS, DaemonFlags } from './flags.js';

/**
 * Fails with `config` if a client URL can't be served over TLS, or if a setting asks for TLS in a way that etcd has
 * removed. Returns warnings about settings that have no effect, as etcd does: with http:// URLs only, the port is open
 * however the certificates are configured. Unlike etcd, it fails if such a port is meant to require certificates.
 */
export function checkClientTls(
  flags: DaemonFlags,
  origins: Readonly<Record<keyof typeof DAEMON_FLAGS, Origin>>,
): readonly string[] {
  for (const [removed, current] of [
    ['ca-file', 'trusted-ca-file'],
    ['peer-ca-file', 'peer-trusted-ca-file'],
  ] as const) {
    if (flags[removed] === '') continue;
    const sentence = `${placeOf(removed, origins[removed])} is not supported: use --${current}`;
    throw new ConfetdError('config', sentence);
  }
  for (const [cert, key] of [
    ['cert-file', 'key-file'],
    ['client-cert-file', 'client-key-file'],
    ['peer-client-cert-file', 'peer-client-key-file'],
  ] as const) {
    if ((flags[cert] === '') === (flags[key] === '')) continue;
    const [given, missing] = flags[cert] === '' ? [key, cert] : [cert, key];
    const sentence = `${placeOf(given, origins[given])} needs --${missing}: certificate and key belong together`;
    throw new ConfetdError('config', sentence);
  }
  refuseAmbiguous(flags);
  tlsProtocol(flags);
  const urls = flags['listen-client-urls'];
  for (const name of ['listen-client-urls', 'listen-metrics-urls'] as const) {
    const secure = flags[name].find((url) => url.startsWith('https://'));
    if (secure === undefined) continue;
    if (flags['cert-file'] !== '' || flags['auto-tls']) return [];
    throw new ConfetdError(
      'config',
      `${placeOf(name, origins[name])}: ${secure} needs a certificate: set --cert-file and --key-file, or --auto-tls for a self-signed one`,
    );
  }
  // A proxy connects to the members with them.
  if (flags.proxy !== 'off') return [];
  const idle = (['client-cert-auth', 'trusted-ca-file', 'cert-file', 'auto-tls'] as const).find(
    (name) => flags[name] !== '' && flags[name] !== false,
  );
  if (idle === undefined) return [];
  const where = placeOf(idle, origins[idle]);
  if (idle === 'client-cert-auth') {
    throw new ConfetdError(
      'config',
      `${where} can't protect ${urls.join(', ')}: use https:// in --listen-client-urls, or remove this setting to let everyone in`,
    );
  }
  return [`${where} has no effect on ${urls.join(', ')}: for TLS, use https:// in --listen-client-urls`];
}

/** Where a setting comes from, for messages. */
function placeOf(name: string, origin: Origin): string {
  if (typeof origin === 'string') return `--${name}`;
  return 'variable' in origin ? `${origin.variable} in the environment` : `${name} in ${origin.file}`;
}

/** Fails with `config` if settings contradict each other. */
function refuseAmbiguous(flags: DaemonFlags): void {
  for (const prefix of ['client-', 'peer-'] as const) {
    const [names, hosts] = [`${prefix}cert-allowed-cn`, `${prefix}cert-allowed-hostname`] as const;
    if (flags[names].length > 0 && flags[hosts].length > 0)
      throw new ConfetdError(
        'config',
        `--${names} and --${hosts} can't be used together: remove one of them`,
      );
  }
  if (flags['peer-auto-tls'] && flags['peer-cert-file'] === '' && requiresPeerCertificate(flags)) {
    throw new ConfetdError(
      'config',
      '--peer-auto-tls makes certificates that no CA has signed, so members can’t verify each other: use --peer-cert-file and --peer-key-file, or remove --peer-trusted-ca-file and --peer-client-cert-auth',
    );
  }
}

/** As in etcd, a CA for peers means that they need a certificate. */
export function requiresPeerCertificate(
  flags: Pick<DaemonFlags, 'peer-client-cert-auth' | 'peer-trusted-ca-file'>,
): boolean {
  return flags['peer-client-cert-auth'] || flags['peer-trusted-ca-file'] !== '';
}

export const ETCD_TLS_FLAGS = {
  // How clients connect over TLS, named as in etcd.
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
    'make a self-signed certificate for https:// client URLs if there is no --cert-file',
  ),
  'client-cert-file': flag.string(
    'certificate that this daemon presents to client ports; default --cert-file',
  ),
  'client-key-file': flag.string('private key of --client-cert-file (PEM)'),

  // How members connect to each other over TLS, in addition to --peer-cert-file and its neighbours.
  'peer-client-cert-file': flag.string(
    'certificate that this member presents to other members; default --peer-cert-file',
  ),
  'peer-client-key-file': flag.string('private key of --peer-client-cert-file (PEM)'),
  'peer-crl-file': flag.string('list of revoked peer certificates (PEM or DER)'),
  'peer-cert-allowed-cn': flag.values('accept only members whose certificate has one of these common names'),
  'peer-cert-allowed-hostname': flag.values(
    'accept only members whose certificate is for one of these hosts',
  ),
  'peer-auto-tls': flag.boolean(
    'make a self-signed certificate for https:// peer URLs if there is no --peer-cert-file; encrypts, but verifies nobody',
  ),

  // For client URLs and peer URLs.
  'insecure-listen': flag.boolean(
    'don’t warn about ports that are open to the network without TLS or authentication',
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

  // Flags of etcd 2. They are known so that they can be refused: without them, the port would be open to everyone.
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

/** OpenSSL's names of the cipher suites of TLS 1.2, by the names that etcd uses. */
const TLS_1_2_SUITES: Readonly<Record<string, string>> = {
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256: 'ECDHE-ECDSA-AES128-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256: 'ECDHE-RSA-AES128-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
  TLS_RSA_WITH_AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  TLS_RSA_WITH_AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  TLS_RSA_WITH_AES_128_CBC_SHA256: 'AES128-SHA256',
  TLS_RSA_WITH_AES_128_CBC_SHA: 'AES128-SHA',
  TLS_RSA_WITH_AES_256_CBC_SHA: 'AES256-SHA',
};

/** Older names of the same suites, which etcd accepts too. */
const ALIASES: Readonly<Record<string, string>> = {
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305: 'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305: 'TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256',
};

const TLS_1_3_SUITES = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];

/** The TLS versions and cipher suites of the flags. Fails with `config` if there is no such suite. */
export function tlsProtocol(
  flags: Pick<DaemonFlags, 'cipher-suites' | 'tls-min-version' | 'tls-max-version'>,
): TlsProtocol {
  const { 'tls-min-version': min, 'tls-max-version': max } = flags;
  if (min > max) {
    throw new ConfetdError('config', `--tls-min-version ${min} is newer than --tls-max-version ${max}`);
  }
  const versions = { minVersion: versionOf(min), maxVersion: versionOf(max) };
  const names = flags['cipher-suites'].filter((name) => name !== '');
  if (names.length === 0) return versions;
  const suites = names.map((name) => {
    const suite = TLS_1_3_SUITES.includes(name) ? name : TLS_1_2_SUITES[ALIASES[name] ?? name];
    if (suite !== undefined) return suite;
    const valid = [...TLS_1_3_SUITES, ...Object.keys(TLS_1_2_SUITES)].join(', ');
    throw new ConfetdError('config', `--cipher-suites: there is no suite ${name}; expected some of ${valid}`);
  });
  // As in etcd, suites for TLS 1.2 don't disable TLS 1.3.
  const newer = suites.some((suite) => TLS_1_3_SUITES.includes(suite)) ? [] : TLS_1_3_SUITES;
  return { ...versions, ciphers: [...newer, ...suites].join(':') };
}

function versionOf(name: string): 'TLSv1.2' | 'TLSv1.3' {
  return name === 'TLS1.2' ? 'TLSv1.2' : 'TLSv1.3';
}
