/** The author of a change, as far as it is known. */
export interface NamedAuthor {
  /** Empty if authentication was off. */
  readonly user: string;
  /** The common name in the client's certificate; empty if it had none. */
  readonly certificate: string;
  /** The Unix account of a client on the member's host. */
  readonly account?: string | undefined;
  /** Whether the member made the change without a request, as when a lease expires. */
  readonly isInternal: boolean;
  /** The name of the member that proposed the change, or its ID. */
  readonly member: string;
}

/** The name of a member that has no `--name`, which says nothing about its host. */
const UNNAMED_MEMBER = 'default';

/** Names the author of a change for people, such as `alice`, or `root on web1` for a Unix account of a member's host. */
export function authorText(author: NamedAuthor): string {
  const { user, certificate, account, isInternal, member } = author;
  if (isInternal) return 'the store';
  if (user !== '' || certificate !== '' || account === undefined) return authorName(author);
  return member === UNNAMED_MEMBER ? account : `${account} on ${member}`;
}

/** Names the author so that a hook can tell the kinds apart, such as `alice` or `account root`. */
export function authorName({ user, certificate, account, isInternal, member }: NamedAuthor): string {
  if (isInternal) return `${member} itself`;
  if (user !== '') return user;
  if (certificate !== '') return `certificate ${certificate}`;
  return account === undefined ? 'anonymous' : `account ${account}`;
}

/** Who has paused something, and when. Times are in Unix milliseconds. `author` is '' if it is unknown. */
export interface PauseOrigin {
  readonly author: string;
  readonly at: number;
}

/** Such as `paused by alice at 2026-01-02T03:04:05Z`. */
export function pauseText({ author, at }: PauseOrigin, until?: number): string {
  const time = (unixMs: number): string => new Date(unixMs).toISOString().replace(/\.\d+Z$/, 'Z');
  return `paused${author && ` by ${author}`}${at === 0 ? '' : ` at ${time(at)}`}${until === undefined ? '' : `, until ${time(until)}`}`;
}
