import type { Client } from '../../../../client/index.js';
import { flag } from '../../../../lib/flags/index.js';
import { lacksPermission, messageOf } from '../../../../lib/index.js';
import { authorText, type NamedAuthor } from '../../../../lib/text/index.js';
import {
  type ChangeOrigin,
  ChangesRequest,
  type KeyChange,
  KeyChange_Kind,
} from '../../../../proto/generated/history.js';
import { MAX_SEARCHED_REVISIONS } from '../../../../proto/index.js';
import { EXIT, ExitError, failure } from '../../../exit-error.js';
import { hexId } from '../../../output/columns.js';
import { jsonLine } from '../../../output/json-line.js';
import { table } from '../../../output/table.js';
import { asLines, goQuote, hexBytes } from '../../../output/text.js';
import { excerpts, quotedIfNeeded } from '../../../output/value-change.js';
import { maxDisplayWidth, padToWidth } from '../../../width.js';
import { keyRange, onlyArgument, utf8 } from '../../invocation/arguments.js';
import { command } from '../../invocation/command.js';
import { type IsMasked, MASK, maskedSubtrees, masking, readHostResources } from '../../keys/masking.js';
import { readHistory } from '../../keys/read-history.js';

/** The default limit without a key, with which the newest change stays on the screen. */
const LATEST_CHANGES = 20;

export const history = command({
  synopsis: '[flags] [key]',
  description:
    `Lists the changes, newest first, each with its revision and its old and new value. Without a key, it lists the latest ${LATEST_CHANGES} changes of all keys except confetd's own. The history reaches back to the last compaction. To undo a change, see \`confetctl rollback\`.\n\n` +
    'The author is the user who made the change. If authentication was off, it is the name in the client\'s certificate, or else the Unix account of a client on the member\'s host, or else "anonymous". If a lease has expired, the author is the member that ended it. With etcd as the store, authors and times are missing.',
  examples: [['confetctl history /web/ --prefix', 'show the recent changes of all keys below /web/']],
  flags: {
    prefix: flag.boolean('all keys that begin with <key>'),
    rev: flag.integer('newest revision to show; 0 means the current one', { min: 0 }),
    limit: flag.integer('show at most this many changes; 0 means no limit', { default: 100, min: 0 }),
    consistency: flag.string('l: linearizable; s: serializable (may be stale, but needs no quorum)', {
      default: 'l',
    }),
    reveal: flag.boolean('also show the values that a sensitive file or hook may read'),
  },
  async run(invocation, { rev, consistency, reveal, ...flags }, origins) {
    const isAll = invocation.args.length === 0;
    const key = isAll ? '' : onlyArgument(invocation, 'history takes at most one key');
    const prefix = isAll || flags.prefix;
    const limit = isAll && origins.limit === 'default' ? LATEST_CHANGES : flags.limit;
    if (consistency !== 'l' && consistency !== 's') {
      throw new ExitError(EXIT.badFeature, `unknown consistency flag ${JSON.stringify(consistency)}`);
    }
    const { 'write-out': format, hex } = invocation.globals;
    if (format !== 'simple' && format !== 'table' && format !== 'json')
      throw new ExitError(EXIT.badFeature, `${format} not supported as output format`);
    const request = ChangesRequest.fromPartial({
      ...keyRange(utf8(key), undefined, { prefix }),
      revision: rev,
      serializable: consistency === 's',
    });
    const client = await invocation.client();
    const isMasked: IsMasked = reveal ? () => false : masking(await findMasked(client));
    const options = { hex, withKeys: prefix, isMasked };
    let hasMasked = false;
    const changes: KeyChange[] = [];
    let count = 0;
    let end: HistoryEnd = { more: false, compactRevision: 0, unsearchedRevision: 0 };
    try {
      for await (const page of readHistory(client, invocation.deps.clock, request, limit)) {
        count += page.changes.length;
        hasMasked ||= page.changes.some((change) => isMasked(change.key, change.value, change.previousValue));
        const { more, compactRevision, unsearchedRevision = 0 } = page;
        end = { more, compactRevision, unsearchedRevision };
        if (format === 'simple') await invocation.print(changeLines(page.changes, options));
        else for (const change of page.changes) changes.push(change);
      }
    } catch (error) {
      if (!isAll || !lacksPermission(error)) throw error;
      throw failure(
        `${messageOf(error)}: this user may not read all keys, so add a prefix, such as --prefix /web/`,
      );
    }
    if (format === 'json') return await invocation.print(changesJson(changes, end, isMasked));
    if (format === 'table' && count > 0) await invocation.print(changesTable(changes, options));
    await invocation.print(historyLimit(end) || (count === 0 ? 'no changes\n' : ''));
    if (count === 0 && !prefix) await invocation.print('To include the keys below this one, add --prefix\n');
    if (hasMasked) await invocation.print('values that may be sensitive are masked: --reveal shows them\n');
  },
});

/** The history is needed most when the quorum or the renderer is lost, so an error here only masks every key. */
export function findMasked(client: Client): Promise<readonly string[]> {
  return readHostResources(client)
    .then((hosts) => maskedSubtrees(client, hosts))
    .catch(() => ['']);
}

interface ChangeOptions {
  readonly hex: boolean;
  /** Whether to name the key of each change. */
  readonly withKeys: boolean;
  readonly isMasked: IsMasked;
}

/** Whether there may be older changes than those that were read. */
interface HistoryEnd {
  readonly more: boolean;
  /** 0 if nothing was compacted. */
  readonly compactRevision: number;
  /** See `SearchedChanges`; 0 if everything was searched. */
  readonly unsearchedRevision: number;
}

const TITLES = ['revision', 'time', 'author', 'key', 'change'];
const KEY_COLUMN = TITLES.indexOf('key');

/** Formats one line for each change, with aligned columns. */
export function changeLines(changes: readonly KeyChange[], options: ChangeOptions): string {
  const rows = changes.map((change) => changeRow(change, options));
  const widths = TITLES.map((_, column) => maxDisplayWidth(rows.map((row) => row[column] ?? '')));
  const padded = (cell: string, column: number) => padToWidth(cell, widths[column] ?? 0);
  return asLines(rows.map((row) => row.map(padded).join('  ').trimEnd()));
}

function changesTable(changes: readonly KeyChange[], options: ChangeOptions): string {
  const titles = TITLES.filter((_, column) => options.withKeys || column !== KEY_COLUMN);
  return table(
    titles,
    changes.map((change) => changeRow(change, options)),
    'left',
  );
}

/** Keys and values are in base64, as in the output of `get`. */
export function changeObjects(changes: readonly KeyChange[], isMasked: IsMasked) {
  return changes.map(({ kind, key, revision, value, previousValue, origin }) => ({
    revision,
    type: CHANGE_TYPES[kind] ?? String(kind),
    key,
    ...(isMasked(key, value, previousValue) ? { sensitive: true } : { value, prev_value: previousValue }),
    ...(origin === undefined
      ? {}
      : {
          time: new Date(origin.timeMs).toISOString(),
          user: origin.user,
          certificate: origin.certificate,
          account: origin.account,
          member: hexId(origin.member),
          member_name: origin.memberName,
          by_member: origin.byMember,
        }),
  }));
}

function changesJson(
  changes: readonly KeyChange[],
  { more, compactRevision, unsearchedRevision }: HistoryEnd,
  isMasked: IsMasked,
): string {
  const json = {
    changes: changeObjects(changes, isMasked),
    more,
    compact_revision: compactRevision,
    unsearched_revision: unsearchedRevision || undefined,
  };
  return jsonLine(json);
}

const CHANGE_TYPES: Readonly<Record<number, string>> = {
  [KeyChange_Kind.PUT]: 'put',
  [KeyChange_Kind.DELETE]: 'delete',
  [KeyChange_Kind.LEASE_END]: 'lease_end',
};

/** Explains why the output has no older changes. Empty if it shows the whole history. */
export function historyLimit({ more, compactRevision, unsearchedRevision }: HistoryEnd): string {
  if (more) return 'there may be older changes: --limit 0 shows all\n';
  if (unsearchedRevision > 0) {
    const bound = `only its last ${MAX_SEARCHED_REVISIONS} revisions are, and from version 3.5.13 on`;
    return `etcd was not searched up to revision ${unsearchedRevision} (${bound}): \`watch --rev\` shows older changes\n`;
  }
  if (compactRevision > 0) return `older changes were compacted at revision ${compactRevision}\n`;
  return '';
}

function changeRow(change: KeyChange, { hex, withKeys, isMasked }: ChangeOptions): string[] {
  const { revision, origin, key } = change;
  const format = hex ? hexBytes : goQuote;
  return [
    String(revision),
    origin === undefined ? 'unknown time' : localTime(origin.timeMs),
    origin === undefined ? 'unknown author' : authorText(namedAuthor(origin)),
    ...(withKeys ? [hex ? hexBytes(key) : quotedIfNeeded(key)] : []),
    describeChange(change, format, isMasked(key, change.value, change.previousValue)),
  ];
}

function namedAuthor(origin: ChangeOrigin): NamedAuthor {
  return {
    ...origin,
    isInternal: origin.byMember,
    member: origin.memberName || `member ${hexId(origin.member)}`,
  };
}

/** Formats a time in the local time zone, such as `2026-12-23 03:12:07`. */
function localTime(unixMs: number): string {
  // Sweden writes dates as in ISO 8601.
  return new Date(unixMs).toLocaleString('sv-SE');
}

function describeChange(
  { kind, value, previousValue }: KeyChange,
  format: (bytes: Buffer) => string,
  isMasked: boolean,
): string {
  const { before, after } = isMasked
    ? { before: previousValue && MASK, after: MASK }
    : excerpts(previousValue, value, format);
  if (kind === KeyChange_Kind.PUT) return before === undefined ? `created: ${after}` : `${before} → ${after}`;
  const deleted = kind === KeyChange_Kind.LEASE_END ? 'deleted (lease ended)' : 'deleted';
  return before === undefined ? deleted : `${deleted}: ${before}`;
}
