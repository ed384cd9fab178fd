import { ConfetdError, codeOf, etcdError } from '../../lib/index.js';
import { byteText } from '../../lib/text/index.js';
import type {
  RenderPreviewRequest,
  RenderProblem,
  RenderService,
  ResourceStatus,
} from '../../proto/generated/render.js';
import type { Caller, Principal } from '../../store/auth/index.js';
import { isPageToken } from '../authorization/page-token.js';
import { isRootOrOwnAccount, type RenderAuthorizer } from '../authorization/render-authorizer.js';
import type { ServiceMethods } from './method.js';
import type { RenderControl } from './render-control.js';
import { redactExplanation, redactFile, redactProblem } from './render-redaction.js';

/** As many keys as etcd allows in a transaction by default. */
const MAX_PREVIEW_KEYS = 128;
/** The maximum and default duration of one call of `wait`. */
const MAX_WAIT_MS = 10 * 60 * 1000;
const DEFAULT_WAIT_MS = 60 * 1000;

const REVEAL_DENIED =
  "confetd: --reveal is for root and the daemon's own account, with a user who may read all keys: run the command on the host of the file, without a proxy";

const HIDDEN_ITEM_ERROR = 'the items of a for_each would have an error, which this user may not see';

export type RenderMethods = ServiceMethods<typeof RenderService>;

/**
 * The Render service. Access to a file follows access to its keys: a user who may read them may see what is rendered
 * from them, and a user who may write them may also pause the file. Responses omit all other files, except for the
 * names of those that a change affects. The same goes for hooks.
 */
export function renderMethods(
  render: RenderControl,
  authorizer: RenderAuthorizer,
  pageToken?: string,
): RenderMethods {
  const canRead = (principal: Principal, { subtrees }: Pick<ResourceStatus, 'subtrees'>): boolean =>
    authorizer.allows(principal, subtrees, 'read');
  const canReadAll = (principal: Principal): boolean => authorizer.allows(principal, [''], 'read');
  /**
   * Whether the caller may see sensitive values unredacted (`--reveal`). The root account alone isn't enough: a program
   * that runs as root may forward the requests of a user with few permissions.
   */
  const mayReveal = async (principal: Principal, caller: Caller): Promise<boolean> =>
    canReadAll(principal) && (await isRootOrOwnAccount(caller));
  /**
   * `canRead` with a cache. A resource with `for_each` may have thousands of files whose templates read the same subtrees
   * of keys, and each decision reads the store.
   */
  const readDecisions = (principal: Principal) => {
    const cache = new Map<string, boolean>();
    return (subtrees: readonly string[]): boolean => {
      const name = JSON.stringify(subtrees);
      const isAllowed = cache.get(name) ?? authorizer.allows(principal, subtrees, 'read');
      cache.set(name, isAllowed);
      return isAllowed;
    };
  };
  const readable = <File extends Pick<ResourceStatus, 'subtrees'>>(
    principal: Principal,
    files: readonly File[],
  ) => {
    const isReadable = readDecisions(principal);
    return files.filter(({ subtrees }) => isReadable(subtrees));
  };

  /** Rejects unless the principal may control the updates of a file. `dest` is empty for all files. */
  const authorizeChange = async (principal: Principal, dest: string): Promise<void> => {
    if (authorizer.allows(principal, [''], 'write')) return;
    const subtrees = dest === '' ? [] : await fileSubtrees(render, dest);
    if (!authorizer.allows(principal, subtrees, 'write')) throw etcdError('permissionDenied');
  };

  return {
    status: authorizer.method({
      permission: 'user',
      run: async (_request, principal) => {
        const status = await render.status();
        if (canReadAll(principal)) return status;
        const resources = readable(principal, status.resources);
        const hidden = status.resources.length - resources.length;
        const registrations = status.registrations.filter(({ key }) =>
          canRead(principal, { subtrees: [key] }),
        );
        const hooks = readable(principal, status.hooks);
        const hiddenHooks = status.hooks.length - hooks.length;
        // The error may name this daemon's user and its key range.
        const showsSourceError = status.sourceError === '' || authorizer.authenticatesCallers();
        const sourceError = showsSourceError ? status.sourceError : 'this user may not see the reason';
        return {
          ...status,
          resources,
          hidden,
          hooks,
          hiddenHooks,
          registrations,
          sourceError,
          configErrors: [],
          warnings: [],
        };
      },
    }),
    wait: authorizer.method({
      permission: 'user',
      check: ({ revision, timeoutMs }) => checkNotNegative('revision and timeout_ms', revision, timeoutMs),
      run: async ({ revision, timeoutMs, key, reveal }, principal, caller) => {
        const limitMs = Math.min(timeoutMs || DEFAULT_WAIT_MS, MAX_WAIT_MS);
        const isRevealed = reveal && (await mayReveal(principal, caller));
        const result = await render.wait(revision, limitMs, byteText(key), isRevealed);
        if (canReadAll(principal)) return result;
        const { resources, hooks } = await render.status();
        const dests = new Set([
          ...readable(principal, resources).map(({ dest }) => dest),
          ...readable(principal, hooks).map(({ name }) => name),
        ]);
        const isReadable = ({ dest }: RenderProblem): boolean => dests.has(dest);
        // One entry stands for all hidden errors of a file, or of the configuration.
        const hidden = new Map(
          result.problems.filter((one) => !isReadable(one)).map((one) => [one.dest, redactProblem(one)]),
        );
        const problems = [...result.problems.filter(isReadable), ...hidden.values()];
        const notices = result.notices.filter(isReadable);
        return {
          ...result,
          problems,
          notices,
          moreNotices: 0,
        };
      },
    }),
    why: authorizer.method({
      permission: 'user',
      check: ({ limit }) => checkNotNegative('limit', limit),
      run: async ({ dest, resource, limit, reveal, texts }, principal, caller) => {
        if (reveal) {
          if (!(await mayReveal(principal, caller)))
            throw new ConfetdError('permission_denied', REVEAL_DENIED);
          return await render.why(dest, resource, limit, true, texts);
        }
        // A template may have a password in its text, which reading the keys doesn't show.
        const isKnown = authorizer.authenticatesCallers() || isPageToken(pageToken, caller.pageToken);
        const explanation = await render
          .why(dest, resource, limit, false, texts && isKnown)
          .catch((error: unknown) => {
            // A user who can't read all files must not learn which ones exist.
            throw canReadAll(principal) ? error : etcdError('permissionDenied');
          });
        if (!canRead(principal, explanation)) throw etcdError('permissionDenied');
        if (authorizer.authenticatesCallers()) return explanation;
        return redactExplanation(explanation, { withholdsTexts: texts && !isKnown });
      },
    }),
    pause: authorizer.method({
      permission: 'user',
      check: ({ forMs }) => checkNotNegative('for_ms', forMs),
      run: async ({ dest, forMs }, principal) => {
        await authorizeChange(principal, dest);
        await render.pause(dest, forMs);
        return {};
      },
    }),
    resume: authorizer.method({
      permission: 'user',
      run: async ({ dest }, principal) => {
        await authorizeChange(principal, dest);
        await render.resume(dest);
        return {};
      },
    }),
    accept: authorizer.method({
      permission: 'user',
      run: async ({ dest }, principal) => {
        await authorizeChange(principal, dest);
        return { dests: [...(await render.accept(dest))] };
      },
    }),
    retry: authorizer.method({
      permission: 'user',
      run: async ({ dest }, principal) => {
        await authorizeChange(principal, dest);
        return { dests: [...(await render.retry(dest))] };
      },
    }),
    preview: authorizer.method({
      permission: 'user',
      check: checkPreview,
      run: async (request, principal, caller) => {
        const names = request.keys.map(({ key }) => byteText(key));
        const isPast = request.revision > 0;
        if (!authorizer.allows(principal, names, isPast ? 'read' : 'write'))
          throw etcdError('permissionDenied');
        const hasToken = isPageToken(pageToken, caller.pageToken);
        // Templates may also read files and variables of this host, and proposed keys may choose them.
        if (!isPast && !authorizer.authenticatesCallers() && !hasToken)
          throw new ConfetdError(
            'failed_precondition',
            'confetd: a preview shows parts of files, so it requires users: see docs/how-to/users.md',
          );
        const preview = await render.preview(request);
        // With the token, a preview shows what a check would show to the same caller.
        if (!authorizer.authenticatesCallers() && !(hasToken && (await mayReveal(principal, caller))))
          for (const file of preview.files)
            if (file.diffIsPrivate) Object.assign(file, { diff: '', problem: undefined });
        if (canReadAll(principal)) return preview;
        return { ...preview, files: readable(principal, preview.files), more: 0, errors: [] };
      },
    }),
    check: authorizer.method({
      permission: 'user',
      linearizableAuth: true,
      check: checkProposal,
      run: async ({ keys }, principal, caller) => {
        await authorizer.authorizeCheck(
          principal,
          keys.map(({ key }) => key),
          caller,
        );
        const response = await render.check({
          keys,
          requester: { user: principal.user, address: caller.address, account: await caller.account?.() },
          mayRead: (files) => files.map(readDecisions(principal)),
        });
        const showsPrivate = authorizer.authenticatesCallers() || (await mayReveal(principal, caller));
        const files = response.files.map((file) =>
          showsPrivate || !file.diffIsPrivate ? file : redactFile(file),
        );
        const errors =
          canReadAll(principal) || response.errors.length === 0 ? response.errors : [HIDDEN_ITEM_ERROR];
        return { ...response, files, errors };
      },
    }),
  };
}

function checkPreview({ keys, revision }: RenderPreviewRequest): void {
  checkNotNegative('revision', revision);
  if (keys.length === 0 || keys.some(({ key }) => key.length === 0)) throw etcdError('emptyKey');
  if (keys.length > MAX_PREVIEW_KEYS)
    throw new ConfetdError('invalid_argument', `confetd: a preview has at most ${MAX_PREVIEW_KEYS} keys`);
}

/** The number of keys is bounded by the size of a request only. */
function checkProposal({ keys, revision }: RenderPreviewRequest): void {
  if (revision !== 0) throw new ConfetdError('invalid_argument', 'confetd: a check takes no revision');
  if (keys.length === 0 || keys.some(({ key }) => key.length === 0)) throw etcdError('emptyKey');
}

/** Returns the subtrees that a hook or a file's template may read; none if there is no such hook or file. */
async function fileSubtrees(render: RenderControl, dest: string): Promise<readonly string[]> {
  const hook = (await render.status()).hooks.find(({ name }) => name === dest);
  if (hook !== undefined) return hook.subtrees;
  try {
    return (await render.why(dest, '', 0)).subtrees;
  } catch (error) {
    if (codeOf(error) === 'not_found') return [];
    throw error;
  }
}

function checkNotNegative(fields: string, ...values: readonly number[]): void {
  if (values.some((value) => value < 0))
    throw new ConfetdError('invalid_argument', `confetd: ${fields} must not be negative`);
}
