import { X509Certificate } from 'node:crypto';
import { certificateWithKey } from '../../../../lib/net/index.ts';
import type { FileIdentity, OperatingSystem } from '../../../os/operating-system.ts';
import { MAX_PEM_BYTES } from '../configuration/pem.ts';
import { batches, type CommandSocket, MAX_REQUEST_BYTES } from './command-socket.ts';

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
export interface CertificateSelector {
  readonly hosts: readonly string[];
  /** For one host, HAProxy chooses between an RSA and an ECDSA certificate by what the client supports. */
  readonly isRsa: boolean;
  /** Known if confetd has read the certificate. Clients ignore the common name if there are `altNames`. */
  readonly altNames?: readonly string[];
  readonly fingerprint?: string | undefined;
}

/** A certificate of the running process. */
export interface LoadedCertificate {
  readonly name: string;
  readonly path: string;
  /** Undefined if confetd can't find the file. */
  readonly file: FileIdentity | undefined;
}

/** Knows the host names of HAProxy's certificates, and reads a file again only if it has changed. */
export class HostNames {
  readonly #os: Pick<OperatingSystem, 'files'>;
  /** By the version of a file. */
  #selectors = new Map<string, CertificateSelector>();

  constructor(os: Pick<OperatingSystem, 'files'>) {
    this.#os = os;
  }

  /**
   * Throws if a renewed certificate shares a host name with another one. After a reload, the first in the configuration
   * gets that name, but a renewal moves a certificate to the end. HAProxy doesn't show which `bind` has which
   * certificate, so all of them count.
   */
  async assertNotShared(
    renewals: readonly Renewal[],
    loaded: readonly LoadedCertificate[],
    deps: CertificateDeps,
  ): Promise<void> {
    const filters = await readFilters(deps);
    const selectors = new Map(await this.read(loaded));
    const unread = loaded.map(({ name }) => name).filter((name) => !selectors.has(name));
    for (const [name, selector] of await describeCertificates(unread, deps)) selectors.set(name, selector);
    for (const { name, certificate } of renewals) selectors.set(name, selectorOf(certificate));
    const keysOf = (name: string): readonly string[] => {
      const { hosts = [], isRsa } = selectors.get(name) ?? {};
      return [...hosts, ...(filters.get(name) ?? [])].map((host) => `${isRsa} ${host.toLowerCase()}`);
    };
    const renewed = new Map(renewals.flatMap((renewal) => keysOf(renewal.name).map((key) => [key, renewal])));
    const copies = new Map(renewals.map(({ name, certificate }) => [name, certificate.fingerprint]));
    for (const { name } of loaded) {
      for (const key of keysOf(name)) {
        const renewal = renewed.get(key);
        if (renewal !== undefined && copies.get(name) !== renewal.certificate.fingerprint)
          throw new Error(`${renewal.name} shares a host name with ${name}`);
      }
    }
  }

  /** Leaves out the files that confetd can't read. Reading one is much faster than having HAProxy describe it. */
  async read(loaded: readonly LoadedCertificate[]): Promise<ReadonlyMap<string, CertificateSelector>> {
    const byName = new Map<string, CertificateSelector>();
    const byVersion = new Map<string, CertificateSelector>();
    for (const { name, path, file } of loaded) {
      const selector = file && (this.#selectors.get(file.version) ?? (await this.#readFile(path)));
      if (file === undefined || selector === undefined) continue;
      byName.set(name, selector);
      byVersion.set(file.version, selector);
      // Also kept if the time runs out, so that the next change continues from here.
      this.#selectors.set(file.version, selector);
    }
    this.#selectors = byVersion;
    return byName;
  }

  async #readFile(path: string): Promise<CertificateSelector | undefined> {
    try {
      const file = await this.#os.files.read(path, MAX_PEM_BYTES);
      return file && selectorOf(new X509Certificate(file.text));
    } catch {
      return undefined;
    }
  }
}

export async function describeCertificates(
  names: readonly string[],
  { socket, signal }: CertificateDeps,
): Promise<ReadonlyMap<string, CertificateSelector>> {
  const selectors = new Map<string, CertificateSelector>();
  for (const batch of batches(names, (name) => 2 * Buffer.byteLength(name) + 'show ssl cert ; '.length)) {
    const commands = batch.map((name) => ['show', 'ssl', 'cert', name]);
    const descriptions = (await socket.send(commands, signal)).split(/^Filename: /m).slice(1);
    if (descriptions.length !== batch.length)
      throw new Error("HAProxy doesn't describe all its certificates");
    for (const [at, name] of batch.entries()) selectors.set(name, parseDescription(descriptions[at] ?? ''));
  }
  return selectors;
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
    fingerprint: field('SHA1 FingerPrint').match(/../g)?.join(':'),
  };
}

/** Contrary to its type, `subject` is undefined if it is empty. */
function selectorOf({
  subjectAltName = '',
  subject = '',
  publicKey,
  fingerprint,
}: Partial<X509Certificate>): CertificateSelector {
  const altNames = groups(subjectAltName, /DNS:([^,]+)/g);
  return {
    altNames,
    fingerprint,
    hosts: [...altNames, ...groups(subject, /^CN=(.+)$/gm)],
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
