/** Reads certificates, private keys and revocation lists from files in PEM format. */
import { createPrivateKey, createPublicKey, type KeyObject, X509Certificate } from 'node:crypto';
import { attempt, Mutex } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import {
  alternativeHostsOf,
  hostNamesOf,
  type RevocationList,
  readRevocationList,
} from '../../../lib/net/index.ts';

/** A file with more certificates is a collection of authorities, and not the chain of a server. */
const MAX_CHAIN = 10;
/** More revocation lists than this aren't examined, which bounds the work for one file. */
const MAX_LISTS = 200;
const LIST = /^-----BEGIN X509 CRL-----([^-]*)/gm;
const BEGIN = /^-----BEGIN ((?:TRUSTED )?CERTIFICATE|(?:[A-Z]+ )?PRIVATE KEY)-----/gm;

export interface Certificate {
  /** Unix milliseconds. */
  readonly validFromMs: number;
  readonly validToMs: number;
  /** The certificate's host names in lower case, and its IP addresses. Without any, its common name. */
  readonly names: readonly string[];
  readonly hasAlternativeHosts: boolean;
  readonly isAuthority: boolean;
  readonly isSelfIssued: boolean;
  /** The positions of the other certificates of the file that it names as its issuer. */
  readonly issuers: readonly number[];
  readonly publicKey: KeyObject;
}

/** What is known of a file. What can't be parsed here is unknown, because the service may be able to. */
export interface Pem {
  /** In the order of the file, without repetitions. Empty if there are none, or if they are unknown. */
  readonly certificates: readonly Certificate[];
  /** The public half of its private key. Undefined unless it has exactly one, and that isn't encrypted. */
  readonly key: KeyObject | undefined;
  /** The file's revocation lists. Empty if there are none, or if they are unknown. */
  readonly lists: readonly Omit<RevocationList, 'serials'>[];
}

/** Takes about 0.3 ms for each certificate, and 1 ms for a key. */
export function parsePem(content: Buffer): Pem {
  // OpenSSL skips a byte order mark.
  const text = content.toString('latin1').replace(/^\xef\xbb\xbf/, '');
  const starts = [...text.matchAll(BEGIN)];
  const blocks = starts.map(({ index, 1: label = '' }, at) => ({
    isKey: label.endsWith('KEY'),
    text: text.slice(index, starts[at + 1]?.index),
  }));
  const certificates = blocks.filter(({ isKey }) => !isKey).map((block) => block.text);
  const [key, ...otherKeys] = blocks.filter(({ isKey }) => isKey).map((block) => block.text);
  const lists = parseLists(text);
  // With several keys, it isn't known which certificates belong together.
  if (otherKeys.length > 0) return { certificates: [], key: undefined, lists };
  return {
    certificates: certificates.length > MAX_CHAIN ? [] : parseCertificates(certificates),
    key: key === undefined ? undefined : parseKey(key),
    lists,
  };
}

/** Parses one file in each turn of the event loop, however many callers there are. */
export class PemParser {
  readonly #clock: Clock;
  readonly #mutex = new Mutex();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  parse(content: Buffer): Promise<Pem> {
    return this.#mutex.run(async () => {
      await this.#clock.yield();
      return parsePem(content);
    });
  }
}

function parseCertificates(blocks: readonly string[]): readonly Certificate[] {
  try {
    const parsed = blocks.map((block) => new X509Certificate(block));
    const all = [...new Map(parsed.map((one) => [one.fingerprint256, one])).values()];
    return all.map((one) => ({
      validFromMs: parseDate(one.validFrom),
      validToMs: parseDate(one.validTo),
      names: hostNamesOf(one),
      hasAlternativeHosts: alternativeHostsOf(one).length > 0,
      isAuthority: one.ca,
      isSelfIssued: one.subject === one.issuer,
      issuers: all.flatMap((other, at) => (other !== one && one.checkIssued(other) ? at : [])),
      publicKey: one.publicKey,
    }));
  } catch {
    return [];
  }
}

function parseLists(text: string): Pem['lists'] {
  const blocks = [...text.matchAll(LIST)];
  if (blocks.length > MAX_LISTS) return [];
  try {
    return blocks.map(([, base64 = '']) => {
      const { issuer, validFromMs, validToMs } = readRevocationList(Buffer.from(base64, 'base64'));
      return { issuer, validFromMs, validToMs };
    });
  } catch {
    return [];
  }
}

function parseDate(text: string): number {
  const ms = Date.parse(text);
  if (Number.isNaN(ms)) throw new RangeError('the certificate has an invalid date');
  return ms;
}

function parseKey(block: string): KeyObject | undefined {
  // Without a passphrase, OpenSSL might ask for one on the terminal.
  return attempt(() => createPublicKey(createPrivateKey({ key: block, passphrase: '' })));
}
