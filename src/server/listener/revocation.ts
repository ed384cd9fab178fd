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

/** A list may be long; about a millisecond each. */
const ENTRIES_PER_TURN = 250;
const CHARACTERS_PER_TURN = 64 * 1024;

/**
 * The serial numbers in a certificate revocation list (RFC 5280, section 5) in DER format, or in any number of lists in
 * PEM format, one for each CA. As in etcd, neither
 * its signature nor its date is checked: an outdated list remains valid, instead of locking out every client. Rejects if
 * it is malformed.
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
    await addSerials(await decoded(file.subarray(at + BEGIN.length, end), clock), serials, clock);
    at = file.indexOf(BEGIN, end);
  }
  return serials;
}

/** Decodes Base64 with line breaks. */
async function decoded(text: Buffer, clock: Pick<Clock, 'yield'>): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(text.length);
  let size = 0;
  let rest = '';
  for (let at = 0; at < text.length; at += CHARACTERS_PER_TURN) {
    const digits = rest + text.toString('latin1', at, at + CHARACTERS_PER_TURN).replace(/\s+/g, '');
    // Four digits are three bytes.
    const whole = digits.length - (digits.length % 4);
    size += bytes.write(digits.slice(0, whole), size, 'base64');
    rest = digits.slice(whole);
    await clock.yield();
  }
  return bytes.subarray(0, size);
}

async function addSerials(bytes: Buffer, serials: Set<string>, clock: Pick<Clock, 'yield'>): Promise<void> {
  const list = new Values(new Values(bytes).next(SEQUENCE)).next(SEQUENCE);
  const fields = new Values(list);
  // Version, signature algorithm, issuer, date, date of the next list.
  if (fields.tag === INTEGER) fields.next(INTEGER);
  fields.next(SEQUENCE);
  fields.next(SEQUENCE);
  let dates = 0;
  for (; fields.tag === UTC_TIME || fields.tag === GENERALIZED_TIME; dates++) fields.next(fields.tag);
  if (dates === 0) throw new Error('not a certificate revocation list');
  if (fields.tag !== SEQUENCE) return;
  const entries = new Values(fields.next(SEQUENCE));
  for (let count = 1; entries.tag !== undefined; count++) {
    const serial = new Values(entries.next(SEQUENCE)).next(INTEGER);
    serials.add(normalized(serial.toString('hex')));
    if (count % ENTRIES_PER_TURN === 0) await clock.yield();
  }
}

/** The serial number of the certificate or of one of its issuers, if it is revoked. */
export function revokedSerial(certificate: X509Certificate, revoked: RevokedSerials): string | undefined {
  for (
    let each: X509Certificate | undefined = certificate;
    each !== undefined;
    each = each.issuerCertificate
  ) {
    if (revoked.has(normalized(each.serialNumber))) return each.serialNumber;
  }
  return undefined;
}

function normalized(hex: string): string {
  return hex.toLowerCase().replace(/^0+/, '');
}

/** Reads consecutive ASN.1 values in DER. */
class Values {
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
