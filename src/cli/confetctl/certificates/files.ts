import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join, resolve } from 'node:path';
import { ConfetdError, messageOf, systemCode } from '../../../lib/index.js';
import { generatePrivateKey, privateKeyPem } from '../../../lib/node/index.js';
import { Authority, createDirectory, DRAFT, type Terms } from './authority.js';
import type { CertifiedHost } from './host.js';
import { certificatesOf, clientUrl, configOf, peerUrl } from './host.js';

const ADMIN = 'admin';

/** Once authentication is enabled, a client is the user with the common name of its certificate. */
function clientCertificate(directory: string): Readonly<Record<string, Terms>> {
  return { client: { subject: directory === ADMIN ? 'root' : directory, usages: ['client'] } };
}

export const certificateFiles: CertificateFiles = {
  async create(directory, given, nowMs) {
    const hosts = given.map(({ name, addresses }) => ({ name, addresses: addresses.map(normalAddress) }));
    const known = await hostsIn(directory);
    for (const { name, addresses } of hosts) {
      const other = known.find((each) => each.name === name);
      if (other === undefined || other.addresses.join() === addresses.join()) continue;
      throw new ConfetdError(
        'usage',
        `${join(directory, name)} has certificates for ${other.addresses.join()}: to replace them, remove this directory first`,
      );
    }
    const added = hosts.filter(({ name }) => !known.some((each) => each.name === name));
    const members = [...known, ...added];
    refuseSharedAddress(members, known, directory);
    const joins = known.length > 0;
    const filesOf = async (authority: Authority, host: CertifiedHost) => ({
      ...(await newFiles(authority, certificatesOf(host))),
      // A host that is added later joins the members that exist by then.
      'confetd.yml': configOf(host, members, joins),
    });
    const result = (authority: Authority) => ({
      added: added.map((host) => ({ name: host.name, peerUrl: peerUrl(host) })),
      joins,
      validToMs: authority.validToMs,
    });
    const opened = await Authority.open(join(directory, 'ca'), nowMs);
    if (opened !== undefined) {
      for (const host of added)
        await createDirectory(join(directory, host.name), await filesOf(opened, host));
      return result(opened);
    }
    if (joins) {
      throw new ConfetdError(
        'usage',
        `${join(directory, 'ca')} is missing, which has signed the other certificates in ${directory}: put it back, or make new certificates in another directory, with --dir`,
      );
    }
    const { authority, files } = await Authority.create(nowMs);
    const tree = { ...inside('ca', files) };
    for (const host of added) Object.assign(tree, inside(host.name, await filesOf(authority, host)));
    Object.assign(tree, inside(ADMIN, await clientFiles(authority, directory, ADMIN, members)));
    await createDirectory(directory, tree);
    return result(authority);
  },

  async createUser(directory, name, nowMs) {
    const authority = await existingAuthority(directory, nowMs);
    const files = await clientFiles(authority, directory, name, await hostsIn(directory));
    await createDirectory(join(directory, name), files);
    return { validToMs: authority.validToMs };
  },

  async renew(directory, nowMs) {
    const authority = await existingAuthority(directory, nowMs);
    const all = [
      ...(await hostsIn(directory)).map((host) => [host.name, certificatesOf(host)] as const),
      ...(await usersIn(directory)).map((name) => [name, clientCertificate(name)] as const),
    ];
    for (const [name, certificates] of all) {
      for (const [file, terms] of Object.entries(certificates))
        await replaceCertificate(join(directory, name, file), authority, terms);
    }
    return { names: all.map(([name]) => name), validToMs: authority.validToMs };
  },
};

async function existingAuthority(directory: string, nowMs: number): Promise<Authority> {
  const authority = await Authority.open(join(directory, 'ca'), nowMs);
  if (authority !== undefined) return authority;
  throw new ConfetdError('usage', `${join(directory, 'ca')} is missing: run \`certs init\` first`);
}

async function clientFiles(
  authority: Authority,
  directory: string,
  name: string,
  members: readonly CertifiedHost[],
): Promise<Record<string, string>> {
  return {
    ...(await newFiles(authority, clientCertificate(name))),
    // A user gets the files on another machine, and reads `env` in their directory.
    env: environment(name === ADMIN ? quoted(resolve(directory, name)) : '"$PWD"', members.map(clientUrl)),
  };
}

/** Others connect to the first address of a host. Further names, such as that of the whole cluster, may be shared. */
function refuseSharedAddress(
  members: readonly CertifiedHost[],
  known: readonly CertifiedHost[],
  directory: string,
): void {
  for (const [at, { name, addresses }] of members.entries()) {
    const other = members.slice(0, at).find((each) => each.addresses[0] === addresses[0]);
    if (other === undefined) continue;
    const remedy = known.includes(other)
      ? `if ${other.name} is gone, remove it from the cluster with \`confetctl member remove\`, delete ${join(directory, other.name)}, and try again`
      : 'each host needs its own';
    throw new ConfetdError(
      'usage',
      `${other.name} and ${name} have the same address, ${addresses[0]}: ${remedy}`,
    );
  }
}

function inside(directory: string, files: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(files).map(([name, text]) => [join(directory, name), text]));
}

async function newFiles(
  authority: Authority,
  certificates: Readonly<Record<string, Terms>>,
): Promise<Record<string, string>> {
  const files: Record<string, string> = { 'ca.crt': authority.certificate };
  for (const [name, terms] of Object.entries(certificates)) {
    const key = generatePrivateKey();
    files[`${name}.crt`] = await authority.issue(key, terms);
    files[`${name}.key`] = privateKeyPem(key);
  }
  return files;
}

/** The key stays, so that only one file has to be replaced on the host. */
async function replaceCertificate(path: string, authority: Authority, terms: Terms): Promise<void> {
  try {
    const certificate = await authority.issue(createPrivateKey(await readFile(`${path}.key`)), terms);
    await writeFile(`${path}.crt.new`, certificate, { mode: 0o600, flush: true });
    await rename(`${path}.crt.new`, `${path}.crt`);
  } catch (error) {
    throw new ConfetdError('usage', `can't renew ${path}.crt: ${messageOf(error)}`, { cause: error });
  }
}

/** The directories that are complete, in the order of their names. */
async function directoriesIn(directory: string): Promise<readonly string[]> {
  try {
    return (await readdir(directory)).filter((name) => !name.includes(DRAFT)).sort();
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return [];
    throw new ConfetdError('usage', `${directory}: ${messageOf(error)}`, { cause: error });
  }
}

/** The users that have certificates, with the administrator. Only their directories contain the file `env`. */
async function usersIn(directory: string): Promise<readonly string[]> {
  return (await directoriesIn(directory)).filter((name) => existsSync(join(directory, name, 'env')));
}

/** The hosts that have certificates. */
async function hostsIn(directory: string): Promise<readonly CertifiedHost[]> {
  const hosts: CertifiedHost[] = [];
  for (const name of await directoriesIn(directory)) {
    const path = join(directory, name, 'server.crt');
    try {
      const { subjectAltName = '' } = new X509Certificate(await readFile(path));
      hosts.push({ name, addresses: subjectAltName.split(', ').map(addressOf) });
    } catch (error) {
      if (['ENOENT', 'ENOTDIR'].includes(systemCode(error) ?? '')) continue;
      throw new ConfetdError('usage', `${path}: ${messageOf(error)}`, { cause: error });
    }
  }
  return hosts;
}

/** `IP Address:10.0.0.1` → `10.0.0.1`. */
function addressOf(name: string): string {
  return normalAddress(name.replace(/^[^:]*:/, ''));
}

/** In lower case; an IPv6 address in its short form. */
function normalAddress(address: string): string {
  return isIP(address) === 6 ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address.toLowerCase();
}

/** Variables for confetctl and etcdctl. `directory` is a word of the shell. */
function environment(directory: string, endpoints: readonly string[]): string {
  return `export ETCDCTL_ENDPOINTS=${endpoints.join(',')}
export ETCDCTL_CACERT=${directory}/ca.crt
export ETCDCTL_CERT=${directory}/client.crt
export ETCDCTL_KEY=${directory}/client.key
`;
}

function quoted(path: string): string {
  return `'${path.replaceAll("'", "'\\''")}'`;
}

/** Certificates on this machine. Errors name the file. */
interface CertificateFiles {
  /** Creates what is missing. `joins`: whether there were hosts before, so that the added ones join their cluster. */
  create(
    directory: string,
    hosts: readonly CertifiedHost[],
    nowMs: number,
  ): Promise<{
    readonly added: readonly { readonly name: string; readonly peerUrl: string }[];
    readonly joins: boolean;
    readonly validToMs: number;
  }>;
  /** Creates the certificate of a user, and a file with the variables that confetctl and etcdctl need. */
  createUser(directory: string, name: string, nowMs: number): Promise<{ readonly validToMs: number }>;
  renew(
    directory: string,
    nowMs: number,
  ): Promise<{ readonly names: readonly string[]; readonly validToMs: number }>;
}
