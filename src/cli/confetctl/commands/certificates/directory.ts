// The directory that `confetctl certs` maintains: `ca/`, and a subdirectory for each host and each user. Its functions
// reject with `usage`, and their messages name the file.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join, resolve } from 'node:path';
import { ConfetdError, canonicalIpv6, messageOf, systemCode } from '../../../../lib/index.ts';
import { generatePrivateKey, privateKeyPem } from '../../../../lib/net/index.ts';
import { shellQuote } from '../../../../lib/text/index.ts';
import {
  CertificateAuthority,
  type CertificateProfile,
  createDirectory,
  TEMPORARY_MARKER,
} from './authority.ts';
import { type CertificateHost, clientUrl, hostConfig, hostProfiles } from './host.ts';

const ADMIN = 'admin';

/** Once authentication is enabled, the common name of a client's certificate is its user name. */
function clientProfiles(directory: string): Readonly<Record<string, CertificateProfile>> {
  return { client: { subject: directory === ADMIN ? 'root' : directory, usages: ['client'] } };
}

interface AddedHosts {
  /** The hosts that had no certificates yet. */
  readonly added: readonly CertificateHost[];
  /** Whether there were hosts before, so that the added ones join an existing cluster. */
  readonly joinsCluster: boolean;
  readonly validToMs: number;
}

/** Creates the directories of the hosts that have none, and on the first run also those of the CA and the administrator. */
export async function addHosts(
  directory: string,
  requested: readonly CertificateHost[],
  nowMs: number,
): Promise<AddedHosts> {
  const hosts = requested.map(({ name, addresses }) => ({
    name,
    addresses: addresses.map(normalizeAddress),
  }));
  const existing = await readHosts(directory);
  for (const { name, addresses } of hosts) {
    const other = existing.find((candidate) => candidate.name === name);
    if (other === undefined || other.addresses.join() === addresses.join()) continue;
    throw new ConfetdError(
      'usage',
      `${join(directory, name)} has certificates for ${other.addresses.join()}: to replace them, remove this directory first`,
    );
  }
  const added = hosts.filter(({ name }) => !existing.some((candidate) => candidate.name === name));
  const members = [...existing, ...added];
  rejectSharedAddress(members, existing, directory);
  const joinsCluster = existing.length > 0;
  const hostFiles = async (authority: CertificateAuthority, host: CertificateHost) => ({
    ...(await newFiles(authority, hostProfiles(host))),
    // A host that is added later joins the members that exist by then.
    'confetd.yml': hostConfig(host, members, joinsCluster),
  });
  const opened = await CertificateAuthority.open(join(directory, 'ca'), nowMs);
  if (opened !== undefined) {
    for (const host of added)
      await createDirectory(join(directory, host.name), await hostFiles(opened, host));
    return { added, joinsCluster, validToMs: opened.validToMs };
  }
  if (joinsCluster) {
    throw new ConfetdError(
      'usage',
      `${join(directory, 'ca')} is missing, which has signed the other certificates in ${directory}: put it back, or make new certificates in another directory, with --dir`,
    );
  }
  const { authority, files } = await CertificateAuthority.create(nowMs);
  const tree = { ...prefixPaths('ca', files) };
  for (const host of added) Object.assign(tree, prefixPaths(host.name, await hostFiles(authority, host)));
  Object.assign(tree, prefixPaths(ADMIN, await clientFiles(authority, directory, ADMIN, members)));
  await createDirectory(directory, tree);
  return { added, joinsCluster, validToMs: authority.validToMs };
}

/** Creates the certificate of a user, and a file with the variables that confetctl and etcdctl need. */
export async function addUser(
  directory: string,
  name: string,
  nowMs: number,
): Promise<{ readonly validToMs: number }> {
  const authority = await existingAuthority(directory, nowMs);
  const files = await clientFiles(authority, directory, name, await readHosts(directory));
  await createDirectory(join(directory, name), files);
  return { validToMs: authority.validToMs };
}

/** Reissues the certificates of all hosts and users, and returns their names. */
export async function renewCertificates(
  directory: string,
  nowMs: number,
): Promise<{ readonly names: readonly string[]; readonly validToMs: number }> {
  const authority = await existingAuthority(directory, nowMs);
  const owners = [
    ...(await readHosts(directory)).map((host) => [host.name, hostProfiles(host)] as const),
    ...(await listUsers(directory)).map((name) => [name, clientProfiles(name)] as const),
  ];
  for (const [name, certificates] of owners) {
    for (const [file, profile] of Object.entries(certificates))
      await replaceCertificate(join(directory, name, file), authority, profile);
  }
  return { names: owners.map(([name]) => name), validToMs: authority.validToMs };
}

async function existingAuthority(directory: string, nowMs: number): Promise<CertificateAuthority> {
  const authority = await CertificateAuthority.open(join(directory, 'ca'), nowMs);
  if (authority !== undefined) return authority;
  throw new ConfetdError('usage', `${join(directory, 'ca')} is missing: run \`certs init\` first`);
}

async function clientFiles(
  authority: CertificateAuthority,
  directory: string,
  name: string,
  members: readonly CertificateHost[],
): Promise<Record<string, string>> {
  const endpoints = members.map(clientUrl);
  return {
    ...(await newFiles(authority, clientProfiles(name))),
    env:
      name === ADMIN
        ? envFile(resolve(directory, name), endpoints)
        : envFile(installedDirectory(name), endpoints) + PREFER_WORKING_DIRECTORY,
  };
}

/** The first address of each host must be unique, because peers connect to it. Further names, such as that of the whole cluster, may be shared. */
function rejectSharedAddress(
  members: readonly CertificateHost[],
  existing: readonly CertificateHost[],
  directory: string,
): void {
  for (const [index, { name, addresses }] of members.entries()) {
    const other = members.slice(0, index).find((candidate) => candidate.addresses[0] === addresses[0]);
    if (other === undefined) continue;
    const remedy = existing.includes(other)
      ? `if ${other.name} is gone, remove it from the cluster with \`confetctl member remove\`, delete ${join(directory, other.name)}, and try again`
      : 'each host needs its own';
    throw new ConfetdError(
      'usage',
      `${other.name} and ${name} have the same address, ${addresses[0]}: ${remedy}`,
    );
  }
}

function prefixPaths(directory: string, files: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(files).map(([name, text]) => [join(directory, name), text]));
}

async function newFiles(
  authority: CertificateAuthority,
  certificates: Readonly<Record<string, CertificateProfile>>,
): Promise<Record<string, string>> {
  const files: Record<string, string> = { 'ca.crt': authority.certificate };
  for (const [name, profile] of Object.entries(certificates)) {
    const key = generatePrivateKey();
    files[`${name}.crt`] = await authority.issue(key, profile);
    files[`${name}.key`] = privateKeyPem(key);
  }
  return files;
}

/** The private key is reused, so that only one file has to be replaced on the host. */
async function replaceCertificate(
  path: string,
  authority: CertificateAuthority,
  profile: CertificateProfile,
): Promise<void> {
  try {
    const certificate = await authority.issue(createPrivateKey(await readFile(`${path}.key`)), profile);
    await writeFile(`${path}.crt.new`, certificate, { mode: 0o600, flush: true });
    await rename(`${path}.crt.new`, `${path}.crt`);
  } catch (error) {
    throw new ConfetdError('usage', `can't renew ${path}.crt: ${messageOf(error)}`, { cause: error });
  }
}

/** Lists the subdirectories in sorted order, without those that an interrupted run has left behind. */
async function listSubdirectories(directory: string): Promise<readonly string[]> {
  try {
    return (await readdir(directory)).filter((name) => !name.includes(TEMPORARY_MARKER)).sort();
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return [];
    throw new ConfetdError('usage', `${directory}: ${messageOf(error)}`, { cause: error });
  }
}

/** Lists the users that have certificates, including the administrator. Only their directories contain the file `env`. */
async function listUsers(directory: string): Promise<readonly string[]> {
  return (await listSubdirectories(directory)).filter((name) => existsSync(join(directory, name, 'env')));
}

/** Reads the hosts and their addresses from their server certificates. */
async function readHosts(directory: string): Promise<readonly CertificateHost[]> {
  const hosts: CertificateHost[] = [];
  for (const name of await listSubdirectories(directory)) {
    const path = join(directory, name, 'server.crt');
    try {
      const { subjectAltName = '' } = new X509Certificate(await readFile(path));
      hosts.push({ name, addresses: subjectAltName.split(', ').map(parseAltName) });
    } catch (error) {
      if (['ENOENT', 'ENOTDIR'].includes(systemCode(error) ?? '')) continue;
      throw new ConfetdError('usage', `${path}: ${messageOf(error)}`, { cause: error });
    }
  }
  return hosts;
}

/** Extracts the address from a subject alternative name, such as `IP Address:10.0.0.1`. */
function parseAltName(name: string): string {
  return normalizeAddress(name.replace(/^[^:]*:/, ''));
}

/** Converts a name to lower case, and an IPv6 address to its canonical form (RFC 5952). */
function normalizeAddress(address: string): string {
  return isIP(address) === 6 ? canonicalIpv6(address) : address.toLowerCase();
}

/** Where a user's directory must be for systemd, which expands no variables in an `EnvironmentFile=`. */
export function installedDirectory(user: string): string {
  return `/etc/confetd/users/${user}`;
}

/**
 * Builds the `env` file for confetctl and etcdctl, which both a shell and systemd can read. systemd rejects
 * `export NAME=VALUE`, but skips lines without `=`.
 */
function envFile(directory: string, endpoints: readonly string[]): string {
  return `ETCDCTL_ENDPOINTS=${endpoints.join(',')}
ETCDCTL_CACERT=${shellQuote(join(directory, 'ca.crt'))}
ETCDCTL_CERT=${shellQuote(join(directory, 'client.crt'))}
ETCDCTL_KEY=${shellQuote(join(directory, 'client.key'))}
export ETCDCTL_ENDPOINTS ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
`;
}

/** The end of a user's `env` file. A person may keep the directory anywhere, and sources the file there. */
const PREFER_WORKING_DIRECTORY = `
# A shell prefers the files in its working directory. The loops assign without an equals sign, so systemd skips them.
if [ -f client.key ] && [ -f env ]; then
  for ETCDCTL_CACERT in "$PWD/ca.crt"; do :; done
  for ETCDCTL_CERT in "$PWD/client.crt"; do :; done
  for ETCDCTL_KEY in "$PWD/client.key"; do :; done
fi
`;
