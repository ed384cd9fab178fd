// Every problem that the main thread finds: those of a member, of the daemon's certificates, and a renderer that fails as a
// whole. The renderer's own reasons are in render/model/reasons/. To add one, add a row here and in grading/table.ts.

import { type Code, carriedGrades } from '../../grading/index.ts';
import { humanBytes, plural } from '../../lib/text/index.ts';
import { Problem } from '../../proto/generated/render.ts';

interface Row<Fields> {
  /** A fixed phrase that quotes nothing. */
  readonly summary: string;
  /** All members report the same, so the message doesn't depend on being shown with the name of one. */
  readonly isOfCluster?: true;
  /** A caller who hasn't logged in may see it: the message has no path, address or ID. */
  readonly isPublic?: true;
  message(fields: Fields, subject: string): string;
  /** What to do, the safest step first. */
  steps(fields: Fields): readonly string[];
}

function row<Fields = unknown>(definition: Row<Fields>): Row<Fields> {
  return definition;
}

interface Detail {
  readonly detail: string;
}

const detailOf = ({ detail }: Detail): string => detail;
const FREE_DISK = 'Free space on that disk, or repair it. The member then continues by itself';
const FREE_STORE =
  'Delete keys that are not needed and run `confetctl compaction --latest`, or restart all members with a larger --quota-backend-bytes: see docs/how-to/recover.md';
const RENEW = [
  'Replace the file; no restart is needed. If `certs init` has made it, run `confetctl certs renew` there, and copy the files to the hosts',
  'With --auto-tls or --peer-auto-tls, restart confetd. For a CA, see docs/how-to/access.md',
];

export const DAEMON_REASONS = {
  NoLeader: row<{ readonly name: string; readonly lostMajority: string | undefined }>({
    summary: 'the member knows no leader',
    isOfCluster: true,
    isPublic: true,
    message: ({ name, lostMajority }) =>
      lostMajority === undefined
        ? `member ${name} knows no leader, so no key can be changed through it`
        : `${lostMajority}, so no key can be changed`,
    steps: ({ lostMajority }) =>
      lostMajority === undefined
        ? ['Check the log and the disk of each member, and that all of them reach each other']
        : [
            'On each missing member, check the network, and start confetd',
            'If they are lost for good, follow docs/how-to/recover.md',
          ],
  }),
  MemberDown: row<Detail>({
    summary: 'a member is down or cut off',
    isOfCluster: true,
    isPublic: true,
    message: detailOf,
    steps: () => ['Check the network and the log there, and start confetd'],
  }),
  MemberNotStarted: row<{ readonly urls: readonly string[]; readonly areLearners: boolean }>({
    summary: 'a member has never started',
    isOfCluster: true,
    message: ({ urls, areLearners }) =>
      `the ${areLearners ? 'learner' : 'member'} at ${urls.join(', ')} was added, but has never started`,
    steps: () => [
      'Start confetd there, as `member add` has said, and check that the members reach each other',
    ],
  }),
  SecondCluster: row<{ readonly name: string; readonly claimedBy: string }>({
    summary: 'another cluster takes this member for its own',
    isOfCluster: true,
    message: ({ name, claimedBy }) =>
      `${name} is a cluster of its own, but another cluster, with a member at ${claimedBy}, takes it for one of its members. Was ${name} reinstalled? Changes in one cluster don't reach the other`,
    steps: ({ name }) => [
      "First check which cluster has the right keys: run `confetctl get --prefix ''` on a member of each",
      `If the other cluster has them, let ${name} join it, which discards the keys of ${name}: run \`confetctl member remove\` and \`confetctl member add\` there, and follow "Replace one member" in docs/how-to/recover.md`,
      `If ${name} has them, stop confetd on the other members, and add them as new ones: see docs/how-to/cluster.md`,
    ],
  }),
  StoreFull: row({
    summary: 'the store is full',
    isOfCluster: true,
    message: () => "the store is full, so it refuses writes, including the hosts' reports",
    steps: () => [FREE_STORE, 'Then run `confetctl alarm disarm`'],
  }),
  StoreNearlyFull: row<{ readonly usedBytes: number; readonly quotaBytes: number }>({
    summary: 'the store is nearly full',
    isOfCluster: true,
    message: ({ usedBytes, quotaBytes }) =>
      `the store is nearly full, with ${humanBytes(usedBytes)} of ${humanBytes(quotaBytes)}`,
    steps: () => [FREE_STORE],
  }),
  StoreCorrupt: row({
    summary: "the members' keys differ",
    isOfCluster: true,
    message: () => "the members' keys differ, so the store refuses all reads and writes",
    steps: () => [
      'Replace the member that `confetctl alarm list` names, as in docs/how-to/recover.md',
      'Then run `confetctl alarm disarm`',
    ],
  }),
  MemberDiskFull: row<Detail>({
    summary: "the member's disk is full",
    message: ({ detail }) => `${detail}, so this member may refuse puts, or stop applying changes`,
    steps: () => [FREE_DISK],
  }),
  MemberStalled: row<Detail>({
    summary: "the member can't apply changes",
    message: detailOf,
    steps: () => [FREE_DISK],
  }),
  BackupFailed: row<Detail>({
    summary: 'no snapshot was saved',
    message: detailOf,
    steps: () => ['Remove the cause there. The member tries again within ten minutes'],
  }),
  BackupOverdue: row({
    summary: 'a snapshot is overdue',
    message: () => 'a scheduled snapshot has neither been saved nor failed',
    steps: () => ['Check that the disk of --snapshot-dir responds'],
  }),
  TlsCertificateExpires: row<{ readonly days: number }>({
    summary: 'a certificate of the daemon expires soon',
    isPublic: true,
    message: ({ days }, flag) => `the certificate of ${flag} expires in ${plural(days, 'day')}`,
    steps: () => RENEW,
  }),
  TlsCertificateExpired: row({
    summary: 'a certificate of the daemon has expired',
    isPublic: true,
    message: (_, flag) => `the certificate of ${flag} has expired, so new connections fail`,
    steps: () => RENEW,
  }),
  TlsFilesUnusable: row<Detail>({
    summary: "the daemon's TLS files can't be used",
    message: ({ detail }) => `${detail}; the previous TLS files stay in use, but a restart would fail`,
    steps: () => ["Correct the files, and let confetd's account read them. No restart is needed"],
  }),
  RendererDown: row<Detail>({
    summary: 'the renderer has stopped or does not respond',
    message: ({ detail }) => `no file is updated: ${detail}`,
    steps: () => ["See confetd's log for the cause, and restart confetd if the renderer doesn't come back"],
  }),
} satisfies Partial<Record<Code, unknown>>;

type Reasons = typeof DAEMON_REASONS;
type FieldsOf<Name extends keyof Reasons> = Reasons[Name] extends Row<infer Fields> ? Fields : never;

export function problemOf<Name extends keyof Reasons>(
  code: Name,
  fields: FieldsOf<Name>,
  subject = '',
): Problem {
  const entry: Row<unknown> = DAEMON_REASONS[code];
  const { summary, isOfCluster } = entry;
  const steps = entry.steps(fields).map((text) => ({ text }));
  return Problem.fromPartial({
    subject,
    scope: isOfCluster && 'cluster',
    reason: { code, summary, ...carriedGrades({ code }), message: entry.message(fields, subject), steps },
  });
}

/** The entries of this table that a caller may see who hasn't logged in. */
export function publicProblems(problems: readonly Problem[]): Problem[] {
  const rows: Readonly<Record<string, Row<unknown> | undefined>> = DAEMON_REASONS;
  return problems.filter(({ reason }) => rows[reason?.code ?? '']?.isPublic);
}
