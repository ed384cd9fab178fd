import { ConfetdError } from '../../lib/index.js';
import type { TlsProtocol } from '../../server/index.js';
import type { DaemonFlags } from './flags.js';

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
