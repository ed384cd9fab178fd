// The bootstrap flags apply only to a member's first start. If the data directory already has a member that they don't
// describe, that member is archived (moved aside) if it was never used. Otherwise it is kept, and the conflicts are
// reported.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  backendNames,
  type Config,
  type DaemonFlags,
  dataDirectory,
  namedStateDirectory,
} from '../../config/index.ts';
import { lockDirectory } from '../../lib/fs/index.ts';
import {
  codeOf,
  deferAsync,
  HOOKS_FILE,
  messageOf,
  refuseNewerFormat,
  SOURCE_FILE,
  STATE_FILE_VERSIONS,
  type StateFileName,
  storeOrigin,
  versionOf,
} from '../../lib/index.ts';
import { isRecord, parseJson } from '../../lib/text/index.ts';
import {
  formatId,
  hashClusterToken,
  memberAddCommand,
  memberId,
  parseMembers,
  samePeerUrls,
} from '../../store/cluster/index.ts';
import {
  archiveUnusedMember,
  type DirectoryIdentity,
  findUnusedMember,
  type Member,
  type StoredCluster,
  type UnusedMemberDeps,
} from '../../store/index.ts';

/**
 * Archives a member that never had keys or users, if the flags ask for a proxy or for another cluster.
 * @throws `data_dir_in_use`, or `usage` if --initial-cluster is malformed.
 */
export async function archiveMemberIfUnused(flags: DaemonFlags, deps: UnusedMemberDeps): Promise<void> {
  const { proxy, discovery, 'discovery-srv': domain, 'initial-cluster': initial } = flags;
  const hasClusterSettings = proxy !== 'off' || discovery !== '' || domain !== '' || initial !== '';
  if (!hasClusterSettings || flags['force-new-cluster']) return;
  const directory = dataDirectory(flags);
  if (!(await deps.disk.exists(join(directory, 'member')))) return;
  const lock = await lockDirectory(directory);
  await using _ = deferAsync(() => lock.release());
  const identity = await findUnusedMember(directory, deps);
  if (identity === undefined || describesSingleMember(flags, identity)) return;
  await forgetStore(flags, identity, deps);
  const path = await archiveUnusedMember(directory, deps);
  deps.log.info({ path }, 'moved the previous member aside, which never had keys or users');
}

/** Removes the renderer's positions in a member's store. A cluster that has grown from one host has the same ID. */
async function forgetStore(
  flags: DaemonFlags,
  { clusterId }: DirectoryIdentity,
  { disk }: UnusedMemberDeps,
): Promise<void> {
  const directory = namedStateDirectory(flags) ?? join(dataDirectory(flags), 'render');
  const read = async (name: StateFileName): Promise<unknown> => {
    const path = join(directory, name);
    const json = parseJson(await readFile(path, 'utf8').catch(() => ''));
    refuseNewerFormat(path, versionOf(json), STATE_FILE_VERSIONS[name]);
    return json;
  };
  const [seen] = await Promise.all([read(SOURCE_FILE), read(HOOKS_FILE)]);
  // The host may have followed another store in the meantime.
  if (!isRecord(seen) || seen.origin !== storeOrigin(clusterId, 0)) return;
  for (const name of [HOOKS_FILE, SOURCE_FILE]) await disk.remove(join(directory, name));
  await disk.syncDirectory(directory);
}

/** Whether the cluster settings are those that created this single-member cluster. */
function describesSingleMember(flags: DaemonFlags, identity: DirectoryIdentity): boolean {
  if (flags.proxy !== 'off' || flags['discovery-srv'] !== '') return false;
  if (flags.discovery !== '') return identity.clusterTokenDigest.equals(hashClusterToken(flags.discovery));
  const listed = [...parseMembers(flags['initial-cluster']).values()];
  return listed.every((urls) => memberId(urls, flags['initial-cluster-token']) === identity.memberId);
}

/** For a daemon with an external backend: returns a warning if --data-dir has a member with data, which nothing serves. */
export async function abandonedMemberWarnings(flags: DaemonFlags, deps: UnusedMemberDeps): Promise<string[]> {
  const path = join(dataDirectory(flags), 'member');
  if (flags['data-dir'] === '' || !(await deps.disk.exists(path))) return [];
  try {
    const lock = await lockDirectory(dataDirectory(flags));
    const unused = await findUnusedMember(dataDirectory(flags), deps);
    await lock.release();
    if (unused !== undefined) return [];
  } catch (error) {
    // Another daemon serves it.
    if (codeOf(error) === 'data_dir_in_use') return [];
  }
  return [
    `${path} holds a member with data, which is neither served nor rendered, because the backend is ${backendNames(flags)}: to use it, remove --backend and --node; if it is no longer needed, remove it from its cluster and move this directory away`,
  ];
}

/**
 * Returns a warning, with a remedy, for each setting that the member's data overrides. There is no conflict if the
 * membership has changed since --initial-cluster, or if the cluster was restored with other members.
 */
export function settingsConflicts(
  config: Pick<Config, 'flags' | 'peerUrlsGiven'>,
  stored: StoredCluster,
): string[] {
  const { flags } = config;
  const { identity, members } = stored;
  const self = members.find(({ id }) => id === identity.memberId);
  const path = join(dataDirectory(flags), 'member');
  const discard = `stop confetd and move ${path} away`;
  if (flags.proxy !== 'off') {
    const leave = members.length > 1 ? 'remove this member with `confetctl member remove`, ' : '';
    return [
      `--proxy has no effect, because this host is a member with data: to make it a proxy, ${leave}${discard}; to keep the member, remove --proxy`,
    ];
  }
  // A member that has just joined doesn't know its cluster yet.
  if (self === undefined) return [];
  const otherCluster = otherClusterSetting(flags, stored);
  if (otherCluster !== undefined) {
    const actual = members.map(({ id, name, peerUrls }) => `${name || formatId(id)}=${peerUrls.join()}`);
    const { reason, missing = [['NAME', ['URL']]] } = otherCluster;
    const commands = missing.map(([name, urls]) => `\`${memberAddCommand(name, urls)}\``);
    return [
      `${reason}. This host has the data of a cluster whose members are ${actual.join(', ')}, and continues with it. To keep these keys, add the other hosts from here with ${commands.join(' and ')}; to give them up, ${discard}`,
    ];
  }
  const conflicts: string[] = [];
  const duplicate = members.find(({ id, name }) => id !== self.id && name === flags.name);
  if (duplicate !== undefined) {
    conflicts.push(
      `--name ${flags.name} is also the name of member ${formatId(duplicate.id)} at ${duplicate.peerUrls.join()}: give each member its own`,
    );
  }
  const initial = flags['initial-cluster'].split(',').map((part) => part.split('=')[0]?.trim());
  if (flags['initial-cluster'] !== '' && !initial.includes(flags.name))
    conflicts.push(`--name ${flags.name} is not in --initial-cluster: correct the one that is wrong`);
  const advertised = flags['initial-advertise-peer-urls'];
  if (advertisesOtherUrls(config, self.peerUrls)) {
    conflicts.push(
      `--initial-advertise-peer-urls ${advertised.join()} has no effect, because this member already has the peer URL ${self.peerUrls.join()}: correct the setting, or run \`confetctl member update ${formatId(self.id)} --peer-urls=${advertised.join()}\``,
    );
  }
  return conflicts;
}

/**
 * Runs before {@link settingsConflicts}, and acts if the settings have other peer URLs than the member's data.
 * - The only member of a cluster gets those URLs, so that other members can be added. No peer relies on the previous
 *   ones, and unlike `member update`, this needs no password.
 * - Any other member catches up with its cluster, because it may have been down during its `member update`. If that
 *   times out, the conflict is reported.
 */
export async function adoptPeerUrls(config: Config, member: Member): Promise<void> {
  const { members } = member.storedCluster();
  const self = members.find(({ id }) => id === member.identity.memberId);
  if (self === undefined || !advertisesOtherUrls(config, self.peerUrls)) return;
  const peerURLs = [...config.flags['initial-advertise-peer-urls']];
  if (members.length === 1) await member.membership.update({ ID: self.id, peerURLs });
  else await member.linearizable().catch(() => {});
}

function advertisesOtherUrls(
  { flags, peerUrlsGiven }: Pick<Config, 'flags' | 'peerUrlsGiven'>,
  storedUrls: readonly string[],
): boolean {
  // SRV records may use a different name for this host than the flag does.
  return (
    peerUrlsGiven &&
    flags['discovery-srv'] === '' &&
    !samePeerUrls(flags['initial-advertise-peer-urls'], storedUrls)
  );
}

interface OtherCluster {
  readonly reason: string;
  /** The names and peer URLs of the hosts that only the settings list. */
  readonly missing?: readonly (readonly [string, readonly string[]])[];
}

/** Names the setting that describes a different cluster from the stored one; returns undefined if none does. */
function otherClusterSetting(flags: DaemonFlags, stored: StoredCluster): OtherCluster | undefined {
  const { identity, members, removed, isRestored } = stored;
  if (members.length === 1 && removed === 0) {
    if (flags['discovery-srv'] !== '') return { reason: '--discovery-srv has no effect' };
    if (flags.discovery !== '' && !identity.clusterTokenDigest.equals(hashClusterToken(flags.discovery)))
      return { reason: '--discovery has no effect' };
  }
  if (flags['initial-cluster'] === '') return undefined;
  const isMember = ([name, urls]: readonly [string, readonly string[]]): boolean => {
    const id = memberId(urls, flags['initial-cluster-token']);
    return members.some(
      (member) => member.id === id || member.name === name || samePeerUrls(member.peerUrls, urls),
    );
  };
  try {
    const listed = parseMembers(flags['initial-cluster']);
    const unknown = [...listed].filter((entry) => !isMember(entry));
    // A restore may choose other members, and the list with which a member has joined may include proxies.
    const knowsPeer = [...listed].some((entry) => entry[0] !== flags.name && isMember(entry));
    if (members.length > 1 && knowsPeer && (isRestored || identity.joinedExistingCluster)) return undefined;
    // Only the IDs of removed members are stored, so each of them may account for one unknown name.
    if (unknown.length <= removed) return undefined;
    return {
      reason: `--initial-cluster has no effect: ${unknown.map(([name]) => name).join(', ')} never joined this member`,
      missing: unknown,
    };
  } catch (error) {
    return { reason: messageOf(error) };
  }
}
