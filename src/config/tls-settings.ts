// Checks the TLS flags, and converts etcd's names of versions and cipher suites to those of Node.js.

import type { FlagOrigin } from '../lib/flags/index.ts';
import { ConfetdError, isTlsUrl } from '../lib/index.ts';
import type { TlsProtocol } from '../server/index.ts';
import type { DAEMON_FLAGS, DaemonFlags } from './flags.ts';
import { proxiesBackend } from './layers.ts';

/**
 * Checks the TLS flags. Like etcd, it returns warnings about certificates that have no effect because all client URLs are
 * http://. Unlike etcd, it throws if such a port is meant to require client certificates.
 * @throws `config`, also if an https:// URL has no certificate, or if a flag that etcd has removed is set.
 */
export function checkTlsFlags(
  flags: DaemonFlags,
  origins: Readonly<Record<keyof typeof DAEMON_FLAGS, FlagOrigin>>,
): readonly string[] {
  for (const [removed, current] of [
    ['ca-file', 'trusted-ca-file'],
    ['peer-ca-file', 'peer-trusted-ca-file'],
  ] as const) {
    if (flags[removed] === '') continue;
    const message = `${describeOrigin(removed, origins[removed])} is not supported: use --${current}`;
    throw new ConfetdError('config', message);
  }
  for (const [cert, key] of [
    ['cert-file', 'key-file'],
    ['client-cert-file', 'client-key-file'],
    ['peer-client-cert-file', 'peer-client-key-file'],
  ] as const) {
    if ((flags[cert] === '') === (flags[key] === '')) continue;
    const [given, missing] = flags[cert] === '' ? [key, cert] : [cert, key];
    const message = `${describeOrigin(given, origins[given])} needs --${missing}: certificate and key belong together`;
    throw new ConfetdError('config', message);
  }
  rejectConflictingTlsFlags(flags);
  tlsProtocol(flags);
  const urls = flags['listen-client-urls'];
  for (const name of ['listen-client-urls', 'listen-metrics-urls'] as const) {
    const secure = flags[name].find(isTlsUrl);
    if (secure === undefined) continue;
    if (flags['cert-file'] !== '' || flags['auto-tls']) return [];
    throw new ConfetdError(
      'config',
      `${describeOrigin(name, origins[name])}: ${secure} needs a certificate: set --cert-file and --key-file, or --auto-tls for a self-signed one`,
    );
  }
  // A proxy uses these certificates to connect to the members.
  if (flags.proxy !== 'off' && !proxiesBackend(flags)) return [];
  const ignored = (['client-cert-auth', 'trusted-ca-file', 'cert-file', 'auto-tls'] as const).find(
    (name) => flags[name] !== '' && flags[name] !== false,
  );
  if (ignored === undefined) return [];
  const where = describeOrigin(ignored, origins[ignored]);
  if (ignored === 'client-cert-auth') {
    throw new ConfetdError(
      'config',
      `${where} can't protect ${urls.join(', ')}: use https:// in --listen-client-urls, or remove this setting to let everyone in`,
    );
  }
  return [`${where} has no effect on ${urls.join(', ')}: for TLS, use https:// in --listen-client-urls`];
}

/** Names the flag, variable or file that a setting comes from, for messages. */
function describeOrigin(name: string, origin: FlagOrigin): string {
  if (typeof origin === 'string') return `--${name}`;
  return 'variable' in origin ? `${origin.variable} in the environment` : `${name} in ${origin.file}`;
}

/** @throws `config` if settings contradict each other. */
function rejectConflictingTlsFlags(flags: DaemonFlags): void {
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
      "--peer-auto-tls makes certificates that no CA has signed, so members can't verify each other: use --peer-cert-file and --peer-key-file, or remove --peer-trusted-ca-file and --peer-client-cert-auth",
    );
  }
}

/** As in etcd, a CA for peers means that they need a certificate. */
export function requiresPeerCertificate(
  flags: Pick<DaemonFlags, 'peer-client-cert-auth' | 'peer-trusted-ca-file'>,
): boolean {
  return flags['peer-client-cert-auth'] || flags['peer-trusted-ca-file'] !== '';
}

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

/**
 * The TLS versions and cipher suites of the flags.
 * @throws `config` if there is no such suite.
 */
export function tlsProtocol(
  flags: Pick<DaemonFlags, 'cipher-suites' | 'tls-min-version' | 'tls-max-version'>,
): TlsProtocol {
  const { 'tls-min-version': min, 'tls-max-version': max } = flags;
  if (min > max) {
    throw new ConfetdError('config', `--tls-min-version ${min} is newer than --tls-max-version ${max}`);
  }
  const versions = { minVersion: nodeVersionName(min), maxVersion: nodeVersionName(max) };
  const names = flags['cipher-suites'].filter((name) => name !== '');
  if (names.length === 0) return versions;
  const suites = names.map((name) => {
    const suite = TLS_1_3_SUITES.includes(name) ? name : TLS_1_2_SUITES[ALIASES[name] ?? name];
    if (suite !== undefined) return suite;
    const valid = [...TLS_1_3_SUITES, ...Object.keys(TLS_1_2_SUITES)].join(', ');
    throw new ConfetdError('config', `--cipher-suites: there is no suite ${name}; expected some of ${valid}`);
  });
  // As in etcd, suites for TLS 1.2 don't disable TLS 1.3.
  const tls13Suites = suites.some((suite) => TLS_1_3_SUITES.includes(suite)) ? [] : TLS_1_3_SUITES;
  return { ...versions, ciphers: [...tls13Suites, ...suites].join(':') };
}

function nodeVersionName(name: string): 'TLSv1.2' | 'TLSv1.3' {
  return name === 'TLS1.2' ? 'TLSv1.2' : 'TLSv1.3';
}
