import type { Client } from '../../../../client/index.ts';
import { type FlagSet, type FlagValues, flag } from '../../../../lib/flags/index.ts';
import { codeOf, messageOf, predecessorKey } from '../../../../lib/index.ts';
import { humanBytes, shellQuote } from '../../../../lib/text/index.ts';
import { AlarmRequest_AlarmAction as Action } from '../../../../proto/generated/etcd_rpc.ts';
import { FROZEN_ALARM } from '../../../../proto/index.ts';
import { EXIT, ExitError, failure } from '../../../exit-error.ts';
import { jsonLine } from '../../../output/json-line.ts';
import { table } from '../../../output/table.ts';
import { memberEntries } from '../../../peer-urls.ts';
import { formatElapsed, progressBar } from '../../../progress.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import type { MemberIdentity, SnapshotFiles, SnapshotStatus } from '../../invocation/deps.ts';

export const snapshotSave = command({
  synopsis: 'FILE [--final]',
  description:
    "The file has the format of etcd's snapshots. It gets its name only when it is complete and synced to disk. FILE is a regular file, or - for standard output.",
  flags: {
    final: flag.boolean(
      'for a move to etcd: first freeze the store, so that it refuses all changes until `alarm disarm`',
    ),
  },
  async run(invocation, { final }) {
    const path = fileArgument(invocation);
    const [endpoint, ...others] = invocation.globals.endpoints;
    if (endpoint === undefined || others.length > 0) {
      throw badArguments(
        'snapshot must be requested to one selected node, not multiple: give one endpoint in --endpoints',
      );
    }
    const { deps } = invocation;
    const files = await deps.snapshots();
    const isStdout = path === '-';
    if (isStdout && final)
      throw badArguments('--final reads the snapshot again to check it: name a file instead of -');
    if (!isStdout && !(await files.canReplace(path)))
      throw badArguments(`${path} isn't a regular file: name one, or - for standard output`);
    const client = await invocation.client();
    const lastRevision = final ? await freeze(client) : undefined;
    if (lastRevision !== undefined) {
      await invocation.print(
        `The store is frozen at revision ${lastRevision}. To let it accept changes again, run: confetctl alarm disarm\n`,
      );
    }
    let version = '';
    const bytes = { received: 0, total: 0 };
    const progress = invocation.progress();
    progress.show((elapsedMs) =>
      bytes.total === 0
        ? `Waiting for the member to create the snapshot, ${formatElapsed(elapsedMs)}`
        : `Saving the snapshot ${progressBar(bytes.received / bytes.total)} ${humanBytes(bytes.received)} of ${humanBytes(bytes.total)}`,
    );
    const responses = client.snapshot(endpoint, deps.interruptSignal());
    const blobs = async function* (): AsyncGenerator<Buffer, void> {
      for await (const response of responses) {
        version ||= response.version;
        bytes.received += response.blob.length;
        bytes.total = bytes.received + Number(response.remainingBytes);
        yield response.blob;
      }
    };
    const writeToStdout = async (): Promise<void> => {
      deps.onClosedOutput?.('fail');
      for await (const chunk of files.verified(blobs())) await deps.stdout(chunk);
    };
    try {
      await (isStdout ? writeToStdout() : files.save(path, blobs()));
    } catch (error) {
      throw new ExitError(EXIT.interrupted, messageOf(error));
    } finally {
      progress.done();
    }
    // A final snapshot has one more revision. Behind a proxy, it may come from a member that isn't frozen yet.
    if (lastRevision !== undefined && (await files.status(path)).revision !== lastRevision + 1)
      throw failure(`${path} is not the final snapshot: run this command again`);
    // etcd has sent its version only since 3.6.
    const versionLine = version === '' ? '' : `Server version ${version}\n`;
    if (isStdout) await deps.stderr(`Snapshot saved to standard output\n${versionLine}`);
    else await invocation.print(`Snapshot saved at ${path}\n${versionLine}`);
  },
});

/** Raises the alarm FROZEN, and returns the store's last revision once it has refused a change. */
async function freeze(client: Client): Promise<number> {
  const alarm = { memberID: 0n, alarm: FROZEN_ALARM };
  const { header } = await client.alarm({ ...alarm, action: Action.Activate });
  try {
    // etcd stores any alarm, without heeding it. No store has this key.
    await client.deleteRange({ key: Buffer.from(predecessorKey('')) });
  } catch (error) {
    if (codeOf(error) === 'failed_precondition') return header?.revision ?? 0;
    const advice = 'the store may be frozen: run this command again, or confetctl alarm disarm';
    throw failure(`${messageOf(error)}; ${advice}`);
  }
  await client.alarm({ ...alarm, action: Action.Deactivate });
  throw failure("only confetd's own store can be frozen: stop all writers, and omit --final");
}

export const snapshotStatus = command({
  synopsis: 'FILE',
  description: '-w table shows the names of the values.',
  async run(invocation) {
    const files = await invocation.deps.snapshots();
    const status = await files.status(fileArgument(invocation));
    await invocation.print(formatStatus(status, invocation.globals['write-out']));
  },
});

const IDENTITY_FLAGS = {
  name: flag.string('name of this member', { default: 'default' }),
  'initial-cluster': flag.string('NAME=PEER-URL of all members; this member alone if empty'),
  'initial-cluster-token': flag.string('distinguishes this cluster from others with the same URLs', {
    default: 'etcd-cluster',
  }),
  'initial-advertise-peer-urls': flag.list('peer URLs that this member advertises', {
    separator: ',',
    default: ['http://localhost:2380'],
  }),
} satisfies FlagSet;

const RESTORE_FLAGS = {
  settings: flag.string(
    "file with the daemon's settings, such as /etc/default/confetd or confetd.yml, instead of the next four flags; its members must be those of the snapshot, unless you add --initial-cluster",
  ),
  ...IDENTITY_FLAGS,
  'data-dir': flag.string('data directory to create; NAME.etcd if empty'),
  'move-old-data': flag.boolean('if the restore succeeds, rename the present member to member.DATE'),
  'skip-hash-check': flag.boolean(
    "accept a wrong SHA-256, or none: a stopped member's data directory or state.db, or etcd's member/snap/db",
  ),
  'bump-revision': flag.integer('add this number to the revision, so that clients never see it decrease'),
  'mark-compacted': flag.boolean(
    'mark earlier revisions as compacted, which ends their watches; required by --bump-revision',
  ),
  'drop-auth': flag.boolean('restore a snapshot that contains users, but not the users'),
} satisfies FlagSet;

type RestoreFlags = FlagValues<typeof RESTORE_FLAGS>;

export const snapshotRestore = command({
  synopsis: 'FILE --data-dir DIRECTORY [flags]',
  description:
    "Restore each member from the same file, with the same --initial-cluster, and its own --name and --initial-advertise-peer-urls. Start it with the same flags. In another account's directory, root writes as that account.",
  flags: RESTORE_FLAGS,
  async run(invocation, flags) {
    const path = fileArgument(invocation);
    const bumpRevision = flags['bump-revision'];
    if (bumpRevision < 0) throw badArguments('--bump-revision must not be negative');
    if (bumpRevision > 0 !== flags['mark-compacted']) {
      throw badArguments('--bump-revision and --mark-compacted must be given together');
    }
    const files = await invocation.deps.snapshots();
    const identity = resolveIdentity(flags, files);
    const hasSettings = flags.settings !== '';
    // confetd-setup passes its own command line, because that is what its user has to repeat.
    const commandLine = invocation.deps.env.CONFETD_SETUP_COMMAND ?? restoreCommand(path, flags);
    const progress = invocation.progress();
    progress.show((elapsedMs) => `Checking ${path}, ${formatElapsed(elapsedMs)}`);
    const restoring = files.restore(path, {
      ...identity,
      dataDir: flags['data-dir'] || `${identity.name}.etcd`,
      skipHashCheck: flags['skip-hash-check'],
      bumpRevision,
      dropAuth: flags['drop-auth'],
      moveOldData: flags['move-old-data'],
      checkMembers:
        hasSettings && flags['initial-cluster'] === ''
          ? (saved) => rejectOtherMembers(identity, memberEntries(saved), commandLine)
          : undefined,
      onImport: (fraction) =>
        progress.show((elapsedMs) => `Restoring ${progressBar(fraction())} ${formatElapsed(elapsedMs)}`),
    });
    const { directory, revision, oldMemberPath, isFromDatabase } = await restoring.finally(() =>
      progress.done(),
    );
    if (isFromDatabase) {
      await invocation.deps.stderr(
        'warning: the last writes may be missing, and files that were copied from a running member can hold wrong values: check the keys\n',
      );
    }
    if (oldMemberPath !== undefined) await invocation.print(`Moved the old data to ${oldMemberPath}\n`);
    await invocation.print(`Restored revision ${revision} to ${directory}\n`);
    if (hasSettings) await invocation.print(`Members: ${listedEntries(identity).join()}\n`);
  },
});

function resolveIdentity(flags: RestoreFlags, files: SnapshotFiles): MemberIdentity {
  if (flags.settings === '') {
    return {
      name: flags.name,
      initialCluster: flags['initial-cluster'],
      clusterToken: flags['initial-cluster-token'],
      advertisePeerUrls: flags['initial-advertise-peer-urls'],
    };
  }
  const conflict = givenFlags(flags).find((name) => name in IDENTITY_FLAGS && name !== 'initial-cluster');
  if (conflict !== undefined)
    throw badArguments(`--settings and --${conflict} can't be given together: --settings sets it`);
  const identity = files.identity(flags.settings);
  return { ...identity, initialCluster: flags['initial-cluster'] || identity.initialCluster };
}

/** The flags that don't have their default values. */
function givenFlags(flags: RestoreFlags): (keyof RestoreFlags)[] {
  const names = Object.keys(RESTORE_FLAGS) as (keyof RestoreFlags)[];
  return names.filter((name) => String(flags[name]) !== String(RESTORE_FLAGS[name].default));
}

function restoreCommand(path: string, flags: RestoreFlags): string {
  const given = givenFlags(flags).map((name) =>
    flags[name] === true ? `--${name}` : `--${name}=${String(flags[name])}`,
  );
  return ['confetctl', 'snapshot', 'restore', path, ...given].map(shellQuote).join(' ');
}

function ownEntries({ name, advertisePeerUrls }: MemberIdentity): string[] {
  return memberEntries([{ name, peerURLs: [...advertisePeerUrls] }]);
}

function listedEntries(identity: MemberIdentity): string[] {
  const { initialCluster } = identity;
  return initialCluster === ''
    ? ownEntries(identity)
    : initialCluster.split(',').map((entry) => entry.trim());
}

/**
 * A host's settings list the members of the day on which it was set up. In a cluster that has grown, these lists differ,
 * and each would be restored as a cluster of its own. Only the URLs are compared, because they determine the cluster.
 */
function rejectOtherMembers(identity: MemberIdentity, saved: readonly string[], commandLine: string): void {
  const listed = listedEntries(identity);
  const urls = (entries: readonly string[]) =>
    entries
      .map((entry) => entry.replace(/^.*?=/, ''))
      .sort()
      .join();
  if (urls(listed) === urls(saved)) return;
  const savedList = saved.toSorted().join();
  // A snapshot without this member is from another cluster or an earlier time, so its list isn't the present one.
  const hasSelf = ownEntries(identity).every((entry) => saved.includes(entry));
  throw failure(
    [
      "nothing was restored, because this host's settings and the snapshot list different members:",
      `  settings: ${listed.toSorted().join()}`,
      `  snapshot: ${savedList || 'none'}`,
      'All hosts need the same list of the present members, or they form separate clusters.',
      `${hasSelf ? "If those are the snapshot's, run this; otherwise correct the list" : 'Fill in that list, and run'}:`,
      `  ${commandLine} --initial-cluster ${hasSelf ? shellQuote(savedList) : 'NAME=PEER-URL,...'}`,
    ].join('\n'),
  );
}

function fileArgument({ args: [path, ...more] }: Invocation): string {
  if (path === undefined || path === '' || more.length > 0) throw badArguments('expected one snapshot file');
  return path;
}

/** Formats the status as etcdutl does. */
function formatStatus(status: SnapshotStatus, format: string): string {
  const { hash, revision, totalKey, totalSize, version } = status;
  const cells = [hash.toString(16), String(revision), String(totalKey), humanBytes(totalSize), version];
  switch (format) {
    case 'simple':
      return `${cells.join(', ')}\n`;
    case 'table':
      return table(['hash', 'revision', 'total keys', 'total size', 'version'], [cells]);
    case 'json':
      return jsonLine({ hash, revision, totalKey, totalSize, version });
    case 'fields':
      return `"Hash" : ${hash}\n"Revision" : ${revision}\n"Keys" : ${totalKey}\n"Size" : ${totalSize}\n"Version" : ${version}\n`;
    default:
      throw new ExitError(EXIT.badFeature, `${format} not supported as output format`);
  }
}
