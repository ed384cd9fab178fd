import { RESERVED_DIRECTORY } from '../../lib/index.ts';
import type { Caller, Principal } from '../../store/auth/index.ts';
import { isPageToken } from './page-token.ts';
import { isRootOrOwnAccount, type RenderRules } from './render-rules.ts';

/** Who asks about the renderer's files, for the duration of one request. */
export interface Viewer {
  /** Whether the caller may read all keys of these subtrees; '' is every key. */
  mayRead(subtrees: readonly string[]): boolean;
  /** The caller has logged in or, in a store without users, has a client certificate. */
  readonly isUser: boolean;
  /** The caller is root or the daemon's account on this host, and may read all keys. */
  readonly isOperator: boolean;
  /** The caller has the link of `--demo`. */
  readonly hasPageToken: boolean;
  /** The request asks for secrets. An operator's account alone isn't enough: a program may forward what others send. */
  readonly asksForSecrets: boolean;
}

/** What a file or a hook is made from. */
export interface ContentOrigin {
  readonly subtrees: readonly string[];
  /** Whether it may contain more than keys: variables or files of this host, or values of other backends. */
  readonly isPrivate?: boolean;
}

/** Stands for conf.d, the templates and whatever else belongs to no single file. */
export const WHOLE_HOST: ContentOrigin = { subtrees: [''] };

/**
 * The subtree of the hosts' reports. A server that only registers itself may read and write a file's keys, but not the
 * reports. So permission to read these is also required for a file's text, and to control its updates.
 */
export const REPORTS: readonly string[] = [RESERVED_DIRECTORY.slice(0, -1)];

export type Part =
  /** That it exists, its state and its counters. */
  | 'status'
  /** Text that quotes no file: the output of a hook, or why a type in a template rejects a value. */
  | 'message'
  /** Text that may quote it: errors, and the output of commands and services. */
  | 'quote'
  /** The keys, variables and lookups that it depends on. */
  | 'dependencies'
  /** The file and its templates, whole or in part, as in a diff. Any line may have a password of the template's text. */
  | 'text'
  /** What is redacted because the file is sensitive. */
  | 'secrets';

/** Decides what a caller may see of a file or a hook. Every method of the Render service asks here. */
export function maySee(viewer: Viewer, part: Part, { subtrees, isPrivate = false }: ContentOrigin): boolean {
  const { isUser, isOperator, hasPageToken, asksForSecrets } = viewer;
  if (isOperator && asksForSecrets) return true;
  switch (part) {
    case 'status':
      return viewer.mayRead(WHOLE_HOST.subtrees) || viewer.mayRead(subtrees);
    case 'message':
      return maySee(viewer, 'status', { subtrees }) && (!isPrivate || isUser || isOperator);
    case 'quote':
      return maySee(viewer, 'message', { subtrees, isPrivate }) && viewer.mayRead(REPORTS);
    case 'dependencies':
      return viewer.mayRead(subtrees);
    case 'text':
      return viewer.mayRead(subtrees) && viewer.mayRead(REPORTS) && (isUser || (hasPageToken && !isPrivate));
    case 'secrets':
      return false;
  }
}

/**
 * Like {@link Viewer.isOperator}, for a browser. Many programs can be made to send an HTTP request, so the account counts
 * only together with a user or the link of `--demo`.
 */
export async function isOperatorOnPage(viewer: Viewer, caller: Caller): Promise<boolean> {
  return (
    (viewer.isUser || viewer.hasPageToken) &&
    viewer.mayRead(WHOLE_HOST.subtrees) &&
    (await isRootOrOwnAccount({ account: async () => await caller.httpAccount?.() }))
  );
}

/** `pageToken` is that of the daemon, if it has one. */
export async function viewerOf(
  { authorizer, pageToken }: { readonly authorizer: RenderRules; readonly pageToken: string | undefined },
  principal: Principal,
  caller: Caller,
): Promise<Viewer> {
  // A `for_each` may have thousands of files with the same subtrees, and each decision reads the store.
  const decisions = new Map<string, boolean>();
  const mayRead = (subtrees: readonly string[]): boolean => {
    const name = JSON.stringify(subtrees);
    return decisions.getOrInsertComputed(name, () => authorizer.allows(principal, subtrees, 'read'));
  };
  return {
    mayRead,
    isUser: authorizer.isUser(principal, caller),
    isOperator: mayRead(WHOLE_HOST.subtrees) && (await isRootOrOwnAccount(caller)),
    hasPageToken: isPageToken(pageToken, caller.pageToken),
    asksForSecrets: false,
  };
}
