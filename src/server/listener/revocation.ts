import type { X509Certificate } from 'node:crypto';
import type { Clock } from '../../lib/io/index.js';

/** Normalized serial numbers of revoked certificates. */
export type RevokedSerials = ReadonlySet<string>;

const SEQUENCE = 0x30;
const INTEGER = 0x02;
const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;

const BEGIN = '-----BEGIN X509 CRL-----';
const END = '-----END X509 CRL-----';

/** A list may be long, so parsing yields to the event loop after each slice of about a millisecond of work. */
const ENTRIES_PER_SLICE = 250;
const CHARACTERS_PER_SLICE = 64 * 1024;

/**
 * Returns the serial numbers in a certificate revocation list (RFC 5280, section 5) in DER format, or in any number of
 * lists in PEM format, one for each CA. As in etcd, neither the signature nor the date is checked: an outdated list
 * remains valid, instead of locking out every client. Rejects if the file is malformed.
 */
export async function parseRevocationList(
  file: Buffer,
  clock: Pick<Clock, 'yield'>,
): Promise<RevokedSerials> {
  const serials = new Set<string>();
  let at = file.indexOf(BEGIN);
  if (at < 0) await addSerials(file, serials, clock);
  while (at >= 0) {
    const end = file.indexOf(END, at);
    if (end < 0) throw new Error('the list is truncated');
    await addSerials(await decodeBase64(file.subarray(at + BEGIN.length, end), clock), serials, clock);
    at = file.indexOf(BEGIN, end);
  }
  return serials;
}

/** Decodes Base64 with line breaks. */
async function decodeBase64(text: Buffer, clock: Pick<Clock, 'yield'>): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(text.length);
  let size = 0;
  let remainder = '';
  for (let at = 0; at < text.length; at += CHARACTERS_PER_SLICE) {
    const digits = remainder + text.toString('latin1', at, at + CHARACTERS_PER_SLICE).replace(/\s+/g, '');
    // Four digits are three bytes.
    const usable = digits.length - (digits.length % 4);
    size += bytes.write(digits.slice(0, usable), size, 'base64');
    remainder = digits.slice(usable);
    await clock.yield();
  }
  return bytes.subarray(0, size);
}

async function addSerials(bytes: Buffer, serials: Set<string>, clock: Pick<Clock, 'yield'>): Promise<void> {
  const list = new DerReader(new DerReader(bytes).next(SEQUENCE)).next(SEQUENCE);
  const fields = new DerReader(list);
  // Skips the fields version, signature, issuer, thisUpdate and nextUpdate.
  if (fields.tag === INTEGER) fields.next(INTEGER);
  fields.next(SEQUENCE);
  fields.next(SEQUENCE);
  let dates = 0;
  for (; fields.tag === UTC_TIME || fields.tag === GENERALIZED_TIME; dates++) fields.next(fields.tag);
  if (dates === 0) throw new Error('not a certificate revocation list');
  if (fields.tag !== SEQUENCE) return;
  const entries = new DerReader(fields.next(SEQUENCE));
  for (let count = 1; entries.tag !== undefined; count++) {
    const serial = new DerReader(entries.next(SEQUENCE)).next(INTEGER);
    serials.add(normalizeSerial(serial.toString('hex')));
    if (count % ENTRIES_PER_SLICE === 0) await clock.yield();
  }
}

/** The serial number of the certificate or of one of its issuers, if it is revoked. */
export function revokedSerial(certificate: X509Certificate, revoked: RevokedSerials): string | undefined {
  for (
    let link: X509Certificate | undefined = certificate;
    link !== undefined;
    link = link.issuerCertificate
  ) {
    if (revoked.has(normalizeSerial(link.serialNumber))) return link.serialNumber;
  }
  return undefined;
}

function normalizeSerial(hex: string): string {
  return hex.toLowerCase().replace(/^0+/, '');
}

/** Reads consecutive ASN.1 values in DER. */
class DerReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  /** The type of the next value; undefined at the end. */
  get tag(): number | undefined {
    return this.#bytes[this.#at];
  }

  /** The content of the next value. Throws if it has another type or is incomplete. */
  next(tag: number): Buffer {
    const first = this.#bytes[this.#at + 1];
    if (this.tag !== tag || first === undefined) throw new Error('not a certificate revocation list');
    let from = this.#at + 2;
    let size = first;
    if (first > 0x80) {
      const digits = first - 0x80;
      if (digits > 4 || from + digits > this.#bytes.length) throw new Error('the list is truncated');
      size = this.#bytes.readUIntBE(from, digits);
      from += digits;
    }
    if (from + size > this.#bytes.length) throw new Error('the list is truncated');
    this.#at = from + size;
    return this.#bytes.subarray(from, this.#at);
  }
}
