import { createPrivateKey, createPublicKey, type KeyObject, randomBytes, X509Certificate } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { ConfetdError, messageOf, systemCode } from '../../../../lib/index.ts';
import {
  type CertificateOptions,
  createCertificate,
  DAY_MS,
  generatePrivateKey,
  privateKeyPem,
} from '../../../../lib/net/index.ts';

const CA_DAYS = 3650;
const CERTIFICATE_DAYS = 730;

export type CertificateProfile = Pick<CertificateOptions, 'subject' | 'hosts' | 'usages'>;

/** A CA whose certificate and key are in a directory of their own. */
export class CertificateAuthority {
  /** The CA's certificate in PEM format. */
  readonly certificate: string;
  readonly #key: KeyObject;
  readonly #nowMs: number;

  private constructor(certificate: string, key: KeyObject, nowMs: number) {
    this.certificate = certificate;
    this.#key = key;
    this.#nowMs = nowMs;
  }

  /**
   * Reads the CA from its directory. Returns undefined if there is none.
   * @throws `usage` if its files are invalid, or if it expires within a day.
   */
  static async open(directory: string, nowMs: number): Promise<CertificateAuthority | undefined> {
    const [certFile, keyFile] = [join(directory, 'ca.crt'), join(directory, 'ca.key')];
    let certificate: string;
    try {
      certificate = await readFile(certFile, 'utf8');
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return undefined;
      throw new ConfetdError('usage', `${certFile}: ${messageOf(error)}`, { cause: error });
    }
    try {
      const key = createPrivateKey(await readFile(keyFile));
      const parsed = new X509Certificate(certificate);
      if (!parsed.checkPrivateKey(key)) throw new Error(`it is not the key of ${certFile}`);
      if (Date.parse(parsed.validTo) < nowMs + DAY_MS) {
        const remedy = 'make a new CA in another directory, with --dir';
        throw new ConfetdError('usage', `${certFile} is valid until ${parsed.validTo}: ${remedy}`);
      }
      return new CertificateAuthority(certificate, key, nowMs);
    } catch (error) {
      if (error instanceof ConfetdError) throw error;
      throw new ConfetdError('usage', `${keyFile}: ${messageOf(error)}`, { cause: error });
    }
  }

  /** Generates a CA, and returns it with the contents of the files that {@link open} reads. */
  static async create(
    nowMs: number,
  ): Promise<{ readonly authority: CertificateAuthority; readonly files: Readonly<Record<string, string>> }> {
    const key = generatePrivateKey();
    // Error messages name the CA, so each has a name of its own.
    const name = `confetd CA ${randomBytes(3).toString('hex')}`;
    const certificate = await createCertificate({
      subject: name,
      issuer: name,
      publicKey: createPublicKey(key),
      signer: key,
      ca: true,
      validFromMs: nowMs - DAY_MS,
      validToMs: nowMs + CA_DAYS * DAY_MS,
    });
    return {
      authority: new CertificateAuthority(certificate, key, nowMs),
      files: { 'ca.crt': certificate, 'ca.key': privateKeyPem(key) },
    };
  }

  /** The expiry time of the certificates that are issued now, which is never after that of the CA. */
  get validToMs(): number {
    const caExpiryMs = Date.parse(new X509Certificate(this.certificate).validTo);
    return Math.min(caExpiryMs, this.#nowMs + CERTIFICATE_DAYS * DAY_MS);
  }

  /** Issues a certificate for the key, in PEM format. */
  issue(key: KeyObject, profile: CertificateProfile): Promise<string> {
    return createCertificate({
      ...profile,
      issuer: new X509Certificate(this.certificate).subject.replace(/^CN=/, ''),
      publicKey: createPublicKey(key),
      signer: this.#key,
      // The clocks of other hosts may be behind.
      validFromMs: this.#nowMs - DAY_MS,
      validToMs: this.validToMs,
    });
  }
}

/** Occurs in the name of a directory that is still being written, and never in the name of a host or a user. */
export const TEMPORARY_MARKER = '~';

/**
 * Atomically creates a directory with these files, which only its owner can read. The keys of `files` are relative paths.
 * @throws `usage` if the directory exists and isn't empty, or if it can't be written.
 */
export async function createDirectory(
  directory: string,
  files: Readonly<Record<string, string>>,
): Promise<void> {
  const parent = dirname(directory);
  try {
    await mkdir(parent, { recursive: true, mode: 0o700 });
    const temporary = await mkdtemp(join(parent, `${basename(directory)}${TEMPORARY_MARKER}`));
    try {
      for (const [name, text] of Object.entries(files)) {
        const path = join(temporary, name);
        await mkdir(dirname(path), { recursive: true, mode: 0o700 });
        await writeFile(path, text, { mode: 0o600, flush: true });
      }
      // Fails if the directory exists and isn't empty.
      await rename(temporary, directory);
    } catch (error) {
      await rm(temporary, { recursive: true, force: true });
      throw error;
    }
  } catch (error) {
    // The directory isn't empty, or is the working directory or a mount point.
    const exists = ['ENOTEMPTY', 'EEXIST', 'EBUSY', 'EXDEV'].includes(systemCode(error) ?? '');
    const reason = exists ? "expected a directory that doesn't exist yet" : messageOf(error);
    throw new ConfetdError('usage', `can't create ${directory}: ${reason}`, { cause: error });
  }
}
