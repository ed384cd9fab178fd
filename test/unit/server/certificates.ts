import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createCertificate } from '../../../src/lib/net/x509.ts';

export interface Pair {
  readonly certFile: string;
  readonly keyFile: string;
}

/** Certificates in a directory of their own. */
export class Certificates {
  readonly #directory: string;
  #serial = 1;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  static async create(): Promise<Certificates> {
    return new Certificates(await mkdtemp(join(tmpdir(), 'confetd-tls-')));
  }

  path(name: string): string {
    return join(this.#directory, name);
  }

  async authority(name: string): Promise<Pair> {
    const key = newKey();
    return this.#write(name, key, { issuer: name, signer: key, expired: false });
  }

  /** A certificate signed by `authority` for one name, as in `IP:127.0.0.1` or `DNS:localhost`. */
  async issue(name: string, authority: Pair, address: string, expired = false): Promise<Pair> {
    return this.#write(name, newKey(), {
      issuer: /([^/]+)\.crt$/.exec(authority.certFile)?.[1] ?? '',
      signer: createPrivateKey(await readFile(authority.keyFile)),
      expired,
      hosts: [address.replace(/^\w+:/, '')],
    });
  }

  async #write(subject: string, key: KeyObject, { expired, ...terms }: Terms): Promise<Pair> {
    const certificate = await createCertificate({
      ...terms,
      subject,
      publicKey: createPublicKey(key),
      serial: (this.#serial++).toString(16).padStart(2, '0'),
      ca: terms.hosts === undefined,
      validFromMs: Date.UTC(2020, 0, 1),
      validToMs: expired ? Date.UTC(2020, 0, 2) : Date.UTC(2049, 11, 31),
    });
    const pair = { keyFile: this.path(`${subject}.key`), certFile: this.path(`${subject}.crt`) };
    await writeFile(pair.keyFile, key.export({ type: 'pkcs8', format: 'pem' }));
    await writeFile(pair.certFile, certificate);
    return pair;
  }

  async remove(): Promise<void> {
    await rm(this.#directory, { recursive: true, force: true });
  }
}

interface Terms {
  readonly issuer: string;
  readonly signer: KeyObject;
  readonly expired: boolean;
  readonly hosts?: readonly string[];
}

function newKey(): KeyObject {
  return generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).privateKey;
}
