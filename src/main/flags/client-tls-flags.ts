import type { Origin } from '../../lib/flags/index.js';
import { ConfetdError } from '../../lib/index.js';
import type { DAEMON_FLAGS, DaemonFlags } from './flags.js';
import { tlsProtocol } from './tls-protocol.js';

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
