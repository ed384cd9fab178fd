import type { X509Certificate } from 'node:crypto';
import { certificateWithKey } from '../../../lib/node/index.js';
import { batches, type CommandSocket, MAX_REQUEST_BYTES } from './command-socket.js';

const PEM_BLOCK = /^-----BEGIN ([A-Z0-9 ]+)-----\n(?:[A-Za-z0-9+/=]+\n)+-----END \1-----$/gm;

/** A certificate that replaces one in the running process. */
export interface Renewal {
  /** One of HAProxy's names for the file. */
  readonly name: string;
  /** The lines of the certificate, its chain and its key. They must not appear in any message. */
  readonly payload: readonly string[];
  readonly certificate: X509Certificate;
  readonly chainLength: number;
}

interface CertificateDeps {
  readonly socket: CommandSocket;
  readonly signal: AbortSignal;
}

export const isPem = (file: Buffer): boolean => file.includes('-----BEGIN ');
export const hasPrivateKey = (pem: string): boolean => pem.includes('PRIVATE KEY-----');

/**
 * Takes the blocks from a certificate and its key, and nothing else: an empty line would end the payload, and HAProxy
 * would drop the rest of the chain or run it as commands. Throws if the runtime API can't express them.
 */
export function parseRenewal(name: string, text: string): Renewal {
  const blocks = text.replaceAll('\r\n', '\n').match(PEM_BLOCK) ?? [];
  if (blocks.length !== text.split('-----BEGIN ').length - 1)
    throw new Error('it has a PEM block that is encrypted or unusually formatted');
  const pem = Buffer.from(`${blocks.join('\n')}\n`);
  if (pem.length > MAX_REQUEST_BYTES) throw new Error("it is too large for HAProxy's socket");
  return {
    name,
    payload: blocks.flatMap((block) => block.split('\n')),
    certificate: certificateWithKey({ name, pem }, { name: 'the private key', pem }),
    chainLength: blocks.filter((block) => block.startsWith('-----BEGIN CERTIFICATE-')).length - 1,
  };
}

/** What HAProxy selects a certificate by. */
interface CertificateSelector {
  readonly hosts: readonly string[];
  /** For one host, HAProxy chooses between an RSA and an ECDSA certificate by what the client supports. */
  readonly isRsa: boolean;
}

/**
 * Throws if a renewed certificate shares a host name with another one. After a reload, the first in the configuration
 * gets that name, but a renewal moves a certificate to the end. HAProxy doesn't show which `bind` has which
 * certificate, so all of them count.
 *
 * `names`: all of HAProxy's certificates. `aliases`: all its names for the file of a renewal.
 */
export async function assertNoSharedHost(
  renewals: readonly { readonly renewal: Renewal; readonly aliases: readonly string[] }[],
  names: readonly string[],
  deps: CertificateDeps,
): Promise<void> {
  const filters = await readFilters(deps);
  const owners = new Map<string, Set<string>>();
  const keysOf = (name: string, { hosts, isRsa }: CertificateSelector): readonly string[] =>
    [...hosts, ...(filters.get(name) ?? [])].map((host) => `${isRsa} ${host.toLowerCase()}`);
  const add = (name: string, selector: CertificateSelector): void => {
    for (const key of keysOf(name, selector))
      owners.set(key, (owners.get(key) ?? new Set<string>()).add(name));
  };
  for (const batch of batches(names, (name) => 2 * Buffer.byteLength(name) + 'show ssl cert ; '.length)) {
    const commands = batch.map((name) => ['show', 'ssl', 'cert', name]);
    const descriptions = (await deps.socket.send(commands, deps.signal)).split(/^Filename: /m).slice(1);
    if (descriptions.length !== batch.length)
      throw new Error("HAProxy doesn't describe all its certificates");
    for (const [at, name] of batch.entries()) add(name, parseDescription(descriptions[at] ?? ''));
  }
  for (const { renewal } of renewals) add(renewal.name, selectorOf(renewal.certificate));
  for (const { renewal, aliases } of renewals) {
    const other = keysOf(renewal.name, selectorOf(renewal.certificate))
      .flatMap((key) => [...(owners.get(key) ?? [])])
      .find((name) => !aliases.includes(name));
    if (other !== undefined) throw new Error(`${renewal.name} shares a host name with ${other}`);
  }
}

/** By certificate, the host names that lines of crt-lists assign to it. */
async function readFilters({
  socket,
  signal,
}: CertificateDeps): Promise<ReadonlyMap<string, readonly string[]>> {
  const filters = new Map<string, readonly string[]>();
  const lists = (await socket.send([['show', 'ssl', 'crt-list']], signal)).split('\n').filter(Boolean);
  for (const list of lists) {
    const response = await socket.send([['show', 'ssl', 'crt-list', list]], signal);
    if (!response.startsWith('# ')) throw new Error(`HAProxy doesn't show the crt-list ${list}`);
    for (const line of response.split('\n').slice(1)) {
      const [name = '', ...words] = line.replace(/ \[.*\]/, '').split(' ');
      const hosts = words.filter((word) => word !== '' && !word.startsWith('!'));
      if (hosts.length > 0) filters.set(name, [...(filters.get(name) ?? []), ...hosts]);
    }
  }
  return filters;
}

/** Parses the response to `show ssl cert NAME`. */
function parseDescription(text: string): CertificateSelector {
  const field = (name: string): string => new RegExp(`^${name}: (.*)$`, 'm').exec(text)?.[1] ?? '';
  return {
    hosts: [
      ...groups(field('Subject Alternative Name'), /DNS:([^,]+)/g),
      ...groups(field('Subject'), /\/CN=([^/]+)/g),
    ],
    isRsa: field('Algorithm').startsWith('RSA'),
  };
}

/** Contrary to its type, `subject` is undefined if it is empty. */
function selectorOf({
  subjectAltName = '',
  subject = '',
  publicKey,
}: Partial<X509Certificate>): CertificateSelector {
  return {
    hosts: [...groups(subjectAltName, /DNS:([^,]+)/g), ...groups(subject, /^CN=(.+)$/gm)],
    isRsa: publicKey?.asymmetricKeyType === 'rsa',
  };
}

function groups(text: string, pattern: RegExp): readonly string[] {
  return [...text.matchAll(pattern)].map(([, group = '']) => group);
}

/** Replaces a certificate of the running process, and compares the result. */
export async function renewCertificate(renewal: Renewal, deps: CertificateDeps): Promise<void> {
  const { name, certificate, chainLength } = renewal;
  const run = (verb: string): Promise<string> => deps.socket.send([[verb, 'ssl', 'cert', name]], deps.signal);
  try {
    await beginTransaction(renewal, deps);
    const response = await run('commit');
    if (!/^Success!$/m.test(response))
      throw new Error(`commit ssl cert: ${response.trim().replaceAll('\n', ' ') || 'no response'}`);
  } catch (error) {
    // HAProxy has one transaction, which stays open after a failure.
    await run('abort').catch(() => undefined);
    throw error;
  }
  const lines = (await run('show')).split('\n');
  if (!lines.includes(`SHA1 FingerPrint: ${certificate.fingerprint.replaceAll(':', '')}`))
    throw new Error('HAProxy has another certificate after the update');
  // A certificate without a chain may get one from `issuers-chain-path`.
  if (lines.filter((line) => line.startsWith('Chain Subject: ')).length < chainLength)
    throw new Error('HAProxy lacks a part of the chain after the update');
}

async function beginTransaction(
  { name, payload }: Renewal,
  { socket, signal }: CertificateDeps,
): Promise<void> {
  let response = '';
  // Version 2.6 takes `.crt` for the type of the payload, and removes it from the name once.
  for (const spelling of name.endsWith('.crt') ? [name, `${name}.crt`] : [name]) {
    response = await socket.send([['set', 'ssl', 'cert', spelling]], signal, payload);
    // "Transaction updated" would mean that the certificate went into somebody else's, for another file.
    if (response.split('\n').includes(`Transaction created for certificate ${name}!`)) return;
    if (!response.includes('not referenced by the configuration')) break;
  }
  // The response isn't quoted, because it could repeat a line of the key.
  throw new Error(
    response.startsWith('Permission denied')
      ? 'the socket lacks `level admin`'
      : "HAProxy didn't begin a transaction for it",
  );
}
