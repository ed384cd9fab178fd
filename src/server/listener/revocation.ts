import type { X509Certificate } from 'node:crypto';
import type { Clock } from '../../lib/io/index.ts';
import { readRevocationList } from '../../lib/net/index.ts';

/** Normalized serial numbers of revoked certificates. */
export type RevokedSerials = ReadonlySet<string>;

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
  let count = 0;
  for (const serial of readRevocationList(bytes).serials) {
    serials.add(normalizeSerial(serial));
    if (++count % ENTRIES_PER_SLICE === 0) await clock.yield();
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
