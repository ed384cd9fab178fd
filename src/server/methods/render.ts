import { ConfetdError, codeOf, etcdError } from '../../lib/index.js';
import { byteText } from '../../lib/text/index.js';
import type { RenderPreviewRequest, RenderService, ResourceStatus } from '../../proto/generated/render.js';
import type { Author, Caller, KeyAccess } from '../../store/auth/index.js';
import { isRootOrOwnAccount } from '../authorization/render-authorizer.js';
import type { Method, ServiceMethods, UnarySpec } from './method.js';
import type { RenderControl } from './render-control.js';

/** Keys in one preview; as many as etcd allows in a transaction by default. */
const MAX_PROPOSED = 128;
/** The maximum and default wait time of one call; milliseconds. */
const MAX_WAIT_MS = 10 * 60 * 1000;
const DEFAULT_WAIT_MS = 60 * 1000;

const NO_REVEAL =
  "confetd: --reveal is for root and the daemon's own account, with a user who may read all keys: run the command on the host of the file, without a proxy";

export type RenderMethods = ServiceMethods<typeof RenderService>;

/** Decides who may see and change what the renderer does. */
export interface RenderAuthorizer {
  /** The methods are available in any state of the cluster. */
  method<Request, Response>(row: UnarySpec<Request, Response>): Method<Request, Response>;
  /** Whether the author may access everything that a template with these subtrees may see. */
  allows(author: Author, subtrees: readonly string[], access: KeyAccess['access']): boolean;
  /** False if a caller may be anyone who reaches the port. */
  knowsCallers(): boolean;
}

/**
 * A file belongs to those who may access its keys: whoever may read them may see what is made from them, and whoever may
 * write them may also pause it. Responses leave out the files of others, except the names of those that a change
 * concerns.
 */
export function renderMethods(render: RenderControl, gate: RenderAuthorizer): RenderMethods {
  const sees = (author: Author, { subtrees }: Pick<ResourceStatus, 'subtrees'>): boolean =>
    gate.allows(author, subtrees, 'read');
  const seesAll = (author: Author): boolean => gate.allows(author, [''], 'read');
  /** Root's account isn't enough: a program of root may pass on the requests of a user with few permissions. */
  const mayReveal = async (author: Author, caller: Caller): Promise<boolean> =>
    seesAll(author) && (await isRootOrOwnAccount(caller));
  const seen = <File extends Pick<ResourceStatus, 'subtrees'>>(author: Author, files: readonly File[]) => {
    // The thousands of files of a for_each have the same subtrees, and each decision reads the store.
    const decided = new Map<string, boolean>();
    return files.filter((file) => {
      const name = JSON.stringify(file.subtrees);
      if (!decided.has(name)) decided.set(name, sees(author, file));
      return decided.get(name);
    });
  };

  /** Rejects unless the author may change what the renderer does with a file. `dest` is empty for all files. */
  const authorizeChange = async (author: Author, dest: string): Promise<void> => {
    if (gate.allows(author, [''], 'write')) return;
    const subtrees = dest === '' ? [] : await subtreesOf(render, dest);
    if (!gate.allows(author, subtrees, 'write')) throw etcdError('permissionDenied');
  };

  return {
    status: gate.method({
      permission: 'user',
      run: async (_request, author) => {
        const status = await render.status();
        if (seesAll(author)) return status;
        const resources = seen(author, status.resources);
        const hidden = status.resources.length - resources.length;
        const registrations = status.registrations.filter(({ key }) => sees(author, { subtrees: [key] }));
        // It may name the user of this daemon and the range of its keys.
        const isShown = status.sourceError === '' || gate.knowsCallers();
        const sourceError = isShown ? status.sourceError : 'this user may not see the reason';
        return { ...status, resources, hidden, registrations, sourceError, configErrors: [], warnings: [] };
      },
    }),
    wait: gate.method({
      permission: 'user',
      check: ({ revision, timeoutMs }) => notNegative('revision and timeout_ms', revision, timeoutMs),
      run: async ({ revision, timeoutMs, key, reveal }, author, caller) => {
        const limitMs = Math.min(timeoutMs || DEFAULT_WAIT_MS, MAX_WAIT_MS);
        const isRevealed = reveal && (await mayReveal(author, caller));
        const waited = await render.wait(revision, limitMs, byteText(key), isRevealed);
        if (seesAll(author)) return waited;
        const { resources } = await render.status();
        const dests = seen(author, resources).map(({ dest }) => dest);
        const isSeen = (line: string) => dests.some((dest) => line.startsWith(`${dest}: `));
        const errors = waited.errors.map((line) => (isSeen(line) ? line : withoutReason(line, resources)));
        return { ...waited, errors: [...new Set(errors)], warnings: waited.warnings.filter(isSeen) };
      },
    }),
    why: gate.method({
      permission: 'user',
      check: ({ limit }) => notNegative('limit', limit),
      run: async ({ dest, resource, limit, reveal }, author, caller) => {
        if (reveal) {
          if (!(await mayReveal(author, caller))) throw new ConfetdError('permission_denied', NO_REVEAL);
          return await render.why(dest, resource, limit, true);
        }
        const explained = await render.why(dest, resource, limit).catch((error: unknown) => {
          // Whoever doesn't see all files isn't told which ones there are.
          throw seesAll(author) ? error : etcdError('permissionDenied');
        });
        if (!sees(author, explained)) throw etcdError('permissionDenied');
        return explained.diffIsPrivate && !gate.knowsCallers() ? { ...explained, diff: '' } : explained;
      },
    }),
    pause: gate.method({
      permission: 'user',
      check: ({ forMs }) => notNegative('for_ms', forMs),
      run: async ({ dest, forMs }, author) => {
        await authorizeChange(author, dest);
        await render.pause(dest, forMs);
        return {};
      },
    }),
    resume: gate.method({
      permission: 'user',
      run: async ({ dest }, author) => {
        await authorizeChange(author, dest);
        await render.resume(dest);
        return {};
      },
    }),
    accept: gate.method({
      permission: 'user',
      run: async ({ dest }, author) => {
        await authorizeChange(author, dest);
        return { dests: [...(await render.accept(dest))] };
      },
    }),
    retry: gate.method({
      permission: 'user',
      run: async ({ dest }, author) => {
        await authorizeChange(author, dest);
        return { dests: [...(await render.retry(dest))] };
      },
    }),
    preview: gate.method({
      permission: 'user',
      check: checkPreview,
      run: async (request, author) => {
        const names = request.keys.map(({ key }) => byteText(key));
        const isPast = request.revision > 0;
        if (!gate.allows(author, names, isPast ? 'read' : 'write')) throw etcdError('permissionDenied');
        // Templates may also read files and variables of this host, and proposed keys may choose them.
        if (!isPast && !gate.knowsCallers())
          throw new ConfetdError(
            'failed_precondition',
            'confetd: a preview shows parts of files, so it requires users: see docs/access.md',
          );
        const preview = await render.preview(request);
        if (!gate.knowsCallers())
          for (const file of preview.files)
            if (file.diffIsPrivate) Object.assign(file, { diff: '', reason: '' });
        if (seesAll(author)) return preview;
        return { ...preview, files: seen(author, preview.files), more: 0, errors: [] };
      },
    }),
  };
}

/** Whoever changes a key is told which files have failed to take it, but the reason may contain other keys. */
function withoutReason(error: string, resources: readonly ResourceStatus[]): string {
  const dest = resources.find((resource) => error.startsWith(`${resource.dest}: `))?.dest;
  return `${dest ?? 'conf.d or a template'}: there is an error, which this user may not see`;
}

function checkPreview({ keys, revision }: RenderPreviewRequest): void {
  notNegative('revision', revision);
  if (keys.length === 0 || keys.some(({ key }) => key.length === 0)) throw etcdError('emptyKey');
  if (keys.length > MAX_PROPOSED)
    throw new ConfetdError('invalid_argument', `confetd: a preview has at most ${MAX_PROPOSED} keys`);
}

/** Empty if there is no such file. */
async function subtreesOf(render: RenderControl, dest: string): Promise<readonly string[]> {
  try {
    return (await render.why(dest, '', 0)).subtrees;
  } catch (error) {
    if (codeOf(error) === 'not_found') return [];
    throw error;
  }
}

function notNegative(what: string, ...values: readonly number[]): void {
  if (values.some((value) => value < 0))
    throw new ConfetdError('invalid_argument', `confetd: ${what} must not be negative`);
}
