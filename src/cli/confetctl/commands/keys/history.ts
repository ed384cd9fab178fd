import type { Client } from '../../../../client/index.ts';
import { flag } from '../../../../lib/flags/index.ts';
import { lacksPermission, messageOf, TEMPLATES_DIRECTORY } from '../../../../lib/index.ts';
import { authorText, printableLine, truncatedList } from '../../../../lib/text/index.ts';
import { ChangesRequest, type KeyChange, KeyChange_Kind } from '../../../../proto/generated/history.ts';
import { MAX_SEARCHED_REVISIONS } from '../../../../proto/index.ts';
import { EXIT, ExitError, failure } from '../../../exit-error.ts';
import { messageLines } from '../../../output/change-message.ts';
import { hexId } from '../../../output/columns.ts';
import { jsonLine } from '../../../output/json-line.ts';
import { table } from '../../../output/table.ts';
import { asLines, goQuote, hexBytes } from '../../../output/text.ts';
import { localTime } from '../../../output/time.ts';
import { excerpts, quotedIfNeeded } from '../../../output/value-change.ts';
import { maxDisplayWidth, padToWidth } from '../../../width.ts';
import { timeJson } from '../../files/json.ts';
import { keyRange, onlyArgument, utf8 } from '../../invocation/arguments.ts';
import { badArguments, command } from '../../invocation/command.ts';
import { parseMoment } from '../../invocation/moment.ts';
import { beginningText } from '../../keys/find-time.ts';
import { type IsMasked, MASK, maskedSubtrees, masking, readHostResources } from '../../keys/masking.ts';
import { readHistory } from '../../keys/read-history.ts';
import { type HistoryFilter, historyFilter, namedAuthor, UNKNOWN_AUTHOR } from './history-filter.ts';

/** The default limit without a key, with which the newest change stays on the screen. */
const LATEST_CHANGES = 20;
const MAX_NAMED_AUTHORS = 10;

export const history = command({
  synopsis: '[flags] [key]',
  description:
    `Lists the changes, newest first, each with its revision and its old and new value. Of a stored template, only -w json has the texts. Without a key, it lists the latest ${LATEST_CHANGES} changes of all keys except confetd's own. The history reaches back to the last compaction. To undo a change, see \`confetctl rollback\`.\n\n` +
    '--since and --rev take a revision, an age such as 90m, 2h or 3d, or a time such as 14:30, yesterday, 2026-12-23 or "2026-12-23 14:30:07". A day alone means its start. A time is local, unless it ends in Z or an offset such as +01:00.\n\n' +
    'The author is the user who made the change. If authentication was off, it is the name in the client\'s certificate, or else the Unix account of a client on the member\'s host, or else "anonymous". If a lease has expired, the author is the member that ended it. With etcd as the store, authors and times are missing, and asking for them is an error.',
  examples: [
    ['confetctl history /web/ --prefix', 'show the recent changes of all keys below /web/'],
    [
      'confetctl history --since yesterday --author alice',
      'show what alice has changed since yesterday began',
    ],
  ],
  flags: {
    prefix: flag.boolean('all keys that begin with <key>'),
    since: flag.string('oldest revision or time to show; there is then no --limit by default'),
    rev: flag.string('newest revision or time to show; 0 means the current one', { default: '0' }),
    author: flag.string('only the changes of this user, certificate or Unix account'),
    limit: flag.integer('show at most this many changes; 0 means no limit', { default: 100, min: 0 }),
    consistency: flag.string('l: linearizable; s: serializable (may be stale, but needs no quorum)', {
      default: 'l',
    }),
    reveal: flag.boolean('also show the values that a sensitive file or hook may read'),
  },
  async run(invocation, { rev, author, consistency, reveal, ...flags }, origins) {
    const isAll = invocation.args.length === 0;
    const key = isAll ? '' : onlyArgument(invocation, 'history takes at most one key');
    const prefix = isAll || flags.prefix;
    const { clock } = invocation.deps;
    const hasSince = origins.since !== 'default';
    const since = hasSince ? parseMoment('since', flags.since, clock.wallMs()) : 0;
    const until = parseMoment('rev', rev, clock.wallMs());
    // A variable of the shell that is unset must not turn the filter off.
    if (author === '' && origins.author !== 'default') throw badArguments('--author names nobody');
    const defaultLimit = hasSince ? 0 : isAll ? LATEST_CHANGES : flags.limit;
    const limit = origins.limit === 'default' ? defaultLimit : flags.limit;
    if (consistency !== 'l' && consistency !== 's') {
      throw new ExitError(EXIT.badFeature, `unknown consistency flag ${JSON.stringify(consistency)}`);
    }
    const { 'write-out': format, hex } = invocation.globals;
    if (format !== 'simple' && format !== 'table' && format !== 'json')
      throw new ExitError(EXIT.badFeature, `${format} not supported as output format`);
    const keys = { ...keyRange(utf8(key), undefined, { prefix }), serializable: consistency === 's' };
    const explainDenial = (error: unknown): never => {
      if (!isAll || !lacksPermission(error)) throw error;
      throw failure(
        `${messageOf(error)}: this user may not read all keys, so add a prefix, such as --prefix /web/`,
      );
    };
    const client = await invocation.client();
    const filter = await historyFilter(client, clock, keys, { since, until, author }).catch(explainDenial);
    const request = ChangesRequest.fromPartial({ ...keys, ...filter.revisions });
    const isMasked: IsMasked = reveal ? () => false : masking(await findMasked(client));
    const options = { hex, withKeys: prefix, isMasked };
    let hasMasked = false;
    const changes: KeyChange[] = [];
    let count = 0;
    let end: HistoryEnd = { more: false, compactRevision: 0, unsearchedRevision: 0 };
    try {
      for await (const page of readHistory(client, clock, request, limit, filter.selects)) {
        const { more, compactRevision, unsearchedRevision = 0, header } = page;
        if (typeof since === 'number' && header !== undefined && since > header.revision + 1)
          throw failure(`--since ${since} is a future revision: the newest is ${header.revision}`);
        count += page.changes.length;
        hasMasked ||= page.changes.some((change) => isMasked(change.key, change.value, change.previousValue));
        end = { more, compactRevision, unsearchedRevision };
        if (format === 'simple') await invocation.print(changeLines(page.changes, options));
        else for (const change of page.changes) changes.push(change);
      }
    } catch (error) {
      explainDenial(error);
    }
    if (format === 'json') return await invocation.print(changesJson(changes, end, isMasked, filter));
    if (format === 'table' && count > 0) await invocation.print(changesTable(changes, options));
    const ending = endText(end, filter);
    if (count === 0 && filter.selects !== undefined) await invocation.print(noChanges(author, filter));
    await invocation.print(ending || (count === 0 && filter.selects === undefined ? 'no changes\n' : ''));
    if (count > 0 && filter.otherAuthors.has(UNKNOWN_AUTHOR))
      await invocation.print('changes with an unknown author are left out\n');
    if (count === 0 && !prefix) await invocation.print('To include the keys below this one, add --prefix\n');
    if (hasMasked) await invocation.print('values that may be sensitive are masked: --reveal shows them\n');
  },
});

/** Lists the other authors, because the name may be misspelled. */
function noChanges(author: string, { otherAuthors }: HistoryFilter): string {
  if (otherAuthors.size === 0) return 'no changes\n';
  const others = truncatedList([...otherAuthors], MAX_NAMED_AUTHORS);
  return `${printableLine(`no changes by ${goQuote(author)}, only by ${others}`)}\n`;
}

/** Like {@link historyLimit}, but a compaction counts only if the query reaches back to it. */
function endText(end: HistoryEnd, { revisions: { since }, beginning }: HistoryFilter): string {
  const { more, compactRevision, unsearchedRevision } = end;
  const isCut = compactRevision > since;
  if (more || unsearchedRevision > 0 || (since === 0 && beginning === undefined)) return historyLimit(end);
  if (!isCut && beginning === undefined) return '';
  const { oldestRevision = compactRevision, oldestTimeMs = 0 } = beginning ?? {};
  return `${beginningText(oldestRevision, oldestTimeMs)}${isCut ? ': the changes up to it were compacted' : ''}\n`;
}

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

/** Formats one line for each change, with aligned columns. The message of a revision follows its last change. */
export function changeLines(changes: readonly KeyChange[], options: ChangeOptions): string {
  const rows = changes.map((change) => changeRow(change, options));
  const widths = TITLES.map((_, column) => maxDisplayWidth(rows.map((row) => row[column] ?? '')));
  const padded = (cell: string, column: number) => padToWidth(cell, widths[column] ?? 0);
  const lines = rows.map((row) => row.map(padded).join('  ').trimEnd());
  return asLines(
    changes.flatMap(({ revision, origin }, index) => {
      const message = changes[index + 1]?.revision === revision ? [] : messageLines(origin?.message);
      return [lines[index] ?? '', ...message.map((line) => `    > ${line}`.trimEnd())];
    }),
  );
}

function changesTable(changes: readonly KeyChange[], options: ChangeOptions): string {
  const titles = TITLES.filter((_, column) => options.withKeys || column !== KEY_COLUMN);
  const messages = changes.map(({ origin }) => messageLines(origin?.message).filter(Boolean).join('; '));
  const hasMessages = messages.some(Boolean);
  return table(
    hasMessages ? [...titles, 'message'] : titles,
    changes.map((change, index) => [
      ...changeRow(change, options),
      ...(hasMessages ? [messages[index] ?? ''] : []),
    ]),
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
          message: origin.message,
        }),
  }));
}

function changesJson(
  changes: readonly KeyChange[],
  { more, compactRevision, unsearchedRevision }: HistoryEnd,
  isMasked: IsMasked,
  { beginning }: HistoryFilter,
): string {
  const json = {
    changes: changeObjects(changes, isMasked),
    more,
    compact_revision: compactRevision,
    unsearched_revision: unsearchedRevision || undefined,
    begins: beginning && { revision: beginning.oldestRevision, time: timeJson(beginning.oldestTimeMs) },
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
    origin === undefined ? UNKNOWN_AUTHOR : authorText(namedAuthor(origin)),
    ...(withKeys ? [hex ? hexBytes(key) : quotedIfNeeded(key)] : []),
    describeChange(change, format, isMasked(key, change.value, change.previousValue)),
  ];
}

function describeChange(
  { kind, key, value, previousValue }: KeyChange,
  format: (bytes: Buffer) => string,
  isMasked: boolean,
): string {
  if (key.toString('latin1').startsWith(TEMPLATES_DIRECTORY))
    return `template ${kind === KeyChange_Kind.PUT ? (previousValue === undefined ? 'created' : 'changed') : 'deleted'}`;
  const { before, after } = isMasked
    ? { before: previousValue && MASK, after: MASK }
    : excerpts(previousValue, value, format);
  if (kind === KeyChange_Kind.PUT) return before === undefined ? `created: ${after}` : `${before} → ${after}`;
  const deleted = kind === KeyChange_Kind.LEASE_END ? 'deleted (lease ended)' : 'deleted';
  return before === undefined ? deleted : `${deleted}: ${before}`;
}
