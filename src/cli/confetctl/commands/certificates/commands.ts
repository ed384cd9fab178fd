import { isIP } from 'node:net';
import { flag } from '../../../../lib/flags/index.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import { addHosts, addUser, installedDirectory, renewCertificates } from './directory.ts';
import { type CertificateHost, peerUrl } from './host.ts';

const DIR_FLAG = {
  dir: flag.string('directory of the CA and the certificates', { default: 'certs' }),
};

/** Names of other directories, and the common names of the administrator and of members. */
const RESERVED_NAMES = ['.', '..', 'ca', 'admin', 'root', 'confetd-peer'];

export const certsInit = command({
  synopsis: 'NAME=ADDRESS[,ADDRESS…]… [--dir DIRECTORY]',
  description:
    'Each host gets a directory with its certificates and its configuration. Run it again to add hosts; existing files are never changed.',
  flags: DIR_FLAG,
  async run(invocation, { dir }) {
    const hosts = invocation.args.map(parseHost);
    if (hosts.length === 0) {
      throw badArguments('expected the hosts, as in `certs init a=10.0.0.1 b=10.0.0.2 c=10.0.0.3`');
    }
    const duplicate = hosts.find(
      ({ name }, index) => hosts.findIndex((other) => other.name === name) !== index,
    );
    if (duplicate !== undefined) throw badArguments(`${duplicate.name} is given twice`);
    const { deps } = invocation;
    const { added, joinsCluster, validToMs } = await addHosts(dir, hosts, deps.clock.wallMs());
    if (added.length === 0) {
      await invocation.print(`${dir} has certificates for these hosts already; nothing was changed\n`);
      return;
    }
    const npx = npxPrefix(invocation);
    const names = added.map(({ name }) => `${dir}/${name}`).join(', ');
    await invocation.print(
      [
        `Created ${names}, valid until ${formatDate(validToMs)}. Copy each directory to its host.\n\n`,
        ...(joinsCluster
          ? [
              'A store proxy needs no `member add`: skip to confetd-setup.\n',
              'Add each new member to the cluster from here:\n',
              `  . ${dir}/admin/env\n`,
              ...added.map(
                (host) =>
                  `  ${npx}confetctl member add ${host.name} --peer-urls=${peerUrl(host)} --auto-promote\n`,
              ),
              '\n',
            ]
          : []),
        'As root on each host, with the Debian package installed:\n',
        ...added.map(({ name }) => `  confetd-setup ./${name}\n`),
        joinsCluster
          ? 'For a store proxy, add --proxy to this command.\n'
          : 'If one of the hosts has keys already, begin with that host, and follow its message.\n',
        'Without the package, run confetd --config-file DIRECTORY/confetd.yml.\n',
        ...(joinsCluster
          ? []
          : [
              '\nTest the cluster from here, with confetctl or etcdctl:\n',
              `  . ${dir}/admin/env\n  ${npx}confetctl endpoint health\n`,
              `\nKeep ${dir}/ca secret, and don't copy it: with its key, anyone can join the cluster.\n`,
            ]),
      ].join(''),
    );
  },
});

export const certsUser = command({
  synopsis: 'NAME [--dir DIRECTORY]',
  description:
    'A client connects with it as the user NAME. Until authentication is enabled, it may do everything.',
  flags: DIR_FLAG,
  async run(invocation, { dir }) {
    const [name = '', ...more] = invocation.args;
    if (!/^[\w.@-]+$/.test(name) || more.length > 0) {
      throw badArguments('expected the name of a user, as in `certs user alice`');
    }
    rejectReservedName('user', name);
    const { deps } = invocation;
    const { validToMs } = await addUser(dir, name, deps.clock.wallMs());
    await invocation.print(
      `Created ${dir}/${name}, valid until ${formatDate(validToMs)}. Copy it to where ${name} works. There, confetctl and etcdctl use it after:\n` +
        `  cd ${name} && . ./env\n` +
        `For systemd's EnvironmentFile=, the directory must be ${installedDirectory(name)}.\n`,
    );
  },
});

export const certsRenew = command({
  synopsis: '[--dir DIRECTORY]',
  description: 'They are valid for two years from now. Keys and CA stay the same.',
  flags: DIR_FLAG,
  async run(invocation, { dir }) {
    if (invocation.args.length > 0) throw badArguments('too many arguments');
    const { deps } = invocation;
    const { names, validToMs } = await renewCertificates(dir, deps.clock.wallMs());
    await invocation.print(
      `Renewed the certificates of ${names.join(', ')} in ${dir}, valid until ${formatDate(validToMs)}.\n` +
        'Copy the .crt files to their hosts. confetd uses them for new connections, without a restart.\n',
    );
  },
});

function parseHost(text: string): CertificateHost {
  const [, name = '', list = ''] = /^([\w.-]+)=(.+)$/.exec(text) ?? [];
  const addresses = list.split(',');
  const invalid = addresses.find(
    (address) =>
      // An IPv6 address with a zone, such as fe80::1%eth0, has a meaning only on its own host.
      address.includes('%') || (isIP(address) === 0 && !/^[a-z\d]([a-z\d.-]*[a-z\d])?$/i.test(address)),
  );
  if (name === '' || invalid !== undefined) {
    throw badArguments(
      `${JSON.stringify(text)}: expected NAME=ADDRESS, such as a=10.0.0.1 or a=a.example.com,10.0.0.1, without ports`,
    );
  }
  rejectReservedName('host', name);
  return { name, addresses };
}

function rejectReservedName(kind: string, name: string): void {
  if (RESERVED_NAMES.includes(name)) throw badArguments(`a ${kind} can't be named ${name}`);
}

/** If npx has started confetctl, as in a checkout, the suggested commands need it too. */
function npxPrefix({ deps }: Invocation): string {
  return deps.env.npm_command === undefined ? '' : 'npx ';
}

function formatDate(ms: number): string {
  return new Date(ms).toISOString().slice(0, 10);
}
