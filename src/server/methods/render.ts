import {
  ConfetdError,
  codeOf,
  etcdError,
  groupsOf,
  MAX_NAME_LENGTH,
  REPORTS_PERMISSION,
  TEMPLATES_DIRECTORY,
  undefinedFor,
} from '../../lib/index.ts';
import { accountName } from '../../lib/linux/index.ts';
import { byteText } from '../../lib/text/index.ts';
import {
  type Controllable,
  type ProposedKey,
  type RenderPreviewRequest,
  type RenderService,
  RenderStatusResponse,
  type RenderWaitRequest,
} from '../../proto/generated/render.ts';
import {
  type BriefStatus,
  fitsInWait,
  type PredictionRequest,
  TURN_SECRET_BYTES,
  WAIT_LIMITS,
} from '../../proto/index.ts';
import type { Caller, Principal } from '../../store/auth/index.ts';
import {
  isOperatorOnPage,
  maySee,
  REPORTS,
  type Viewer,
  viewerOf,
  WHOLE_HOST,
} from '../authorization/visibility.ts';
import { joinProblems, type OwnProblems } from '../problems/list.ts';
import { publicProblems } from '../problems/reasons.ts';
import { type ServiceMethods, untilDisconnect } from './method.ts';
import type { RenderAuthorizer } from './render-authorizer.ts';
import type { RenderControl } from './render-control.ts';
import { Redactor, redactPreview } from './render-redaction.ts';

/** As many keys as etcd allows in a transaction by default. */
const MAX_PREVIEW_KEYS = 128;
/** The maximum and default duration of one call of `wait`. */
const MAX_WAIT_MS = 10 * 60 * 1000;
const DEFAULT_WAIT_MS = 60 * 1000;

const REVEAL_DENIED =
  "confetd: --reveal is for root and the daemon's own account, with a user who may read all keys: run the command on the host of the file, without a proxy";

const HIDDEN_REFUSAL =
  'a file would fail whose errors this user may not see: its resource needs `keys` that the user may read';

const CONTROL_DENIED = `confetd: permission denied: pause, resume, retry and accept are only for ${REPORTS_PERMISSION}`;

export type RenderMethods = ServiceMethods<typeof RenderService>;

/**
 * The Render service. Access to a file follows access to its keys: a user who may read them may see what is rendered
 * from them, and a user who may write them may also pause the file. Both also require access to `REPORTS`. Responses
 * omit all other files, except for the names of those that a change affects. The same goes for hooks. `maySee` has the rules.
 */
export function renderMethods(
  render: RenderControl,
  authorizer: RenderAuthorizer,
  pageToken?: string,
  ownProblems?: OwnProblems,
): RenderMethods {
  const identify = (principal: Principal, caller: Caller) =>
    viewerOf({ authorizer, pageToken }, principal, caller);
  const seesAllQuotes = (viewer: Viewer) => maySee(viewer, 'quote', { ...WHOLE_HOST, isPrivate: true });
  const redactorFor = async (viewer: Viewer) => new Redactor(viewer, await render.origins());

  /** Returns the file that a request names, or undefined for all. Rejects unless the principal may control its updates. */
  const authorizedDest = async (principal: Principal, request: { readonly dest: string }) => {
    const dest = request.dest || undefined;
    if (authorizer.allows(principal, [''], 'write')) return dest;
    if (!authorizer.allows(principal, REPORTS, 'read'))
      throw new ConfetdError('permission_denied', CONTROL_DENIED);
    const subtrees = dest === undefined ? [] : await fileSubtrees(render, dest);
    if (!authorizer.allows(principal, subtrees, 'write')) throw etcdError('permissionDenied');
    return dest;
  };

  /** Rejects unless the principal may have files rendered from its own values of these keys. */
  const authorizeProposal = async (principal: Principal, keys: readonly Buffer[], caller: Caller) => {
    if (!authorizer.mayWrite(principal, keys)) throw etcdError('permissionDenied');
    // Like a check, a template runs with the daemon's privileges.
    if (keys.some((key) => byteText(key).startsWith(TEMPLATES_DIRECTORY)))
      await authorizer.authorizeCheck(principal, keys, caller);
  };

  /** The same rule as `authorizedDest`, so that the web page offers no control that would be denied. */
  const controllable = (principal: Principal, { resources, hooks }: RenderStatusResponse): Controllable => {
    try {
      if (authorizer.allows(principal, [''], 'write')) return { all: true, dests: [] };
    } catch (error) {
      // A daemon without users denies all controls to this caller.
      if (codeOf(error) === 'permission_denied') return { all: false, dests: [] };
      throw error;
    }
    if (!authorizer.allows(principal, REPORTS, 'read')) return { all: false, dests: [] };
    const notable = [...resources, ...hooks.map((hook) => ({ ...hook, dest: hook.name }))].filter(
      ({ status }) => (status?.reason ?? status?.warnings[0]) !== undefined,
    );
    const dests = groupsOf(notable, ({ subtrees }) => JSON.stringify(subtrees))
      .filter(([{ subtrees }]) => authorizer.allows(principal, subtrees, 'write'))
      .flatMap((same) => same.map(({ dest }) => dest));
    return { all: false, dests };
  };

  return {
    status: authorizer.method({
      permission: 'user',
      run: async ({ onlySensitiveSubtrees, brief, poll }, principal, caller) => {
        const viewer = await identify(principal, caller);
        if (onlySensitiveSubtrees) {
          const { sensitiveSubtrees } = await render.briefStatus('none');
          return RenderStatusResponse.fromPartial({ sensitiveSubtrees });
        }
        const call = brief ? render.briefStatus().then(briefResponse) : render.status(poll);
        // The template may be that of any file.
        const namesTemplate = !brief && !poll && maySee(viewer, 'status', WHOLE_HOST);
        const status = await ((namesTemplate ? render.unlessBlocked?.(call) : undefined) ?? call);
        const visible = seesAllQuotes(viewer) ? status : (await redactorFor(viewer)).status(status);
        const own = (await ownProblems?.()) ?? [];
        const seesOwn = viewer.isUser || maySee(viewer, 'status', WHOLE_HOST);
        return {
          ...visible,
          problems: joinProblems(seesOwn ? own : publicProblems(own), visible),
          ...(poll && { controllable: controllable(principal, visible) }),
        };
      },
    }),
    host: authorizer.method({
      permission: 'user',
      run: async ({ records }, principal, caller) => {
        if (!records) return await render.host();
        return await render.host(async () => {
          const viewer = await identify(principal, caller);
          if (!viewer.mayRead(REPORTS)) throw etcdError('permissionDenied');
          // The report counts the hidden files too, because it could be falsely up to date without them.
          const status = await render.status();
          if (seesAllQuotes(viewer)) return { status };
          const visible = (await redactorFor(viewer)).status(status);
          return viewer.isUser ? { status, visible } : { status: visible };
        });
      },
    }),
    wait: authorizer.method({
      permission: 'user',
      check: checkWait,
      run: async (request, principal, caller) => {
        const { revision, timeoutMs, keys, since, reveal, awaitsServers, ...options } = request;
        const { includesEarlier } = options;
        const limitMs = Math.min(timeoutMs || DEFAULT_WAIT_MS, MAX_WAIT_MS);
        const viewer = { ...(await identify(principal, caller)), asksForSecrets: reveal };
        const isRevealed = maySee(viewer, 'secrets', WHOLE_HOST);
        // The response tells which keys the templates read.
        const names = authorizer.mayWrite(principal, keys) ? keys.map((key) => byteText(key)) : [];
        const change = {
          ...options,
          keys: names,
          since: since || revision,
          ...(awaitsServers && { serversTimeoutMs: limitMs }),
        };
        const result = await render.wait(revision, limitMs, change, isRevealed);
        const mayHaveHidden = includesEarlier || result.problems.length + result.notices.length > 0;
        if (seesAllQuotes(viewer) || !mayHaveHidden) return result;
        return (await redactorFor(viewer)).wait(
          result,
          (await render.briefStatus('none')).hooks,
          includesEarlier,
        );
      },
    }),
    refresh: authorizer.method({
      permission: 'user',
      check: ({ timeoutMs }) => checkNotNegative('timeout_ms', timeoutMs),
      run: ({ timeoutMs }) => render.refresh(Math.min(timeoutMs || DEFAULT_WAIT_MS, MAX_WAIT_MS)),
    }),
    why: authorizer.method({
      permission: 'user',
      check: ({ limit }) => checkNotNegative('limit', limit),
      run: async ({ dest, resource, limit, reveal, texts }, principal, caller) => {
        const viewer = { ...(await identify(principal, caller)), asksForSecrets: reveal };
        if (maySee(viewer, 'secrets', WHOLE_HOST))
          return await render.why(dest, resource, limit, true, texts);
        if (reveal) throw new ConfetdError('permission_denied', REVEAL_DENIED);
        const explanation = await render.why(dest, resource, limit, false, texts).catch((error: unknown) => {
          // A user who can't read all files must not learn which ones exist.
          throw maySee(viewer, 'status', WHOLE_HOST) ? error : etcdError('permissionDenied');
        });
        if (!maySee(viewer, 'dependencies', explanation)) throw etcdError('permissionDenied');
        return (await redactorFor(viewer)).why(explanation);
      },
    }),
    pause: authorizer.method({
      permission: 'user',
      check: ({ forMs }) => checkNotNegative('for_ms', forMs),
      run: async (request, principal, caller) => {
        const dest = await authorizedDest(principal, request);
        return await render.pause(dest, request.forMs, await authorOf(principal, caller));
      },
    }),
    resume: authorizer.method({
      permission: 'user',
      run: async (request, principal) => {
        const dest = await authorizedDest(principal, request);
        await render.resume(dest);
        return {};
      },
    }),
    accept: authorizer.method({
      permission: 'user',
      run: async (request, principal) => {
        const dest = await authorizedDest(principal, request);
        const result = await render.accept(dest);
        // The effect names keys of a hook, which the user may be allowed to write, but not to read.
        const isShown =
          result.effect === '' ||
          authorizer.allows(principal, await fileSubtrees(render, request.dest), 'read');
        return isShown ? result : { ...result, effect: 'this user may not see the details' };
      },
    }),
    retry: authorizer.method({
      permission: 'user',
      run: async (request, principal) => {
        const dest = await authorizedDest(principal, request);
        return { dests: [...(await render.retry(dest))] };
      },
    }),
    turn: authorizer.method({
      permission: 'user',
      check({ secret }) {
        if (secret.length < TURN_SECRET_BYTES)
          throw new ConfetdError(
            'invalid_argument',
            `confetd: secret needs ${TURN_SECRET_BYTES} bytes or more`,
          );
      },
      run: async (request, principal, caller) => {
        if (!authorizer.mayWrite(principal, request.keys)) throw etcdError('permissionDenied');
        const keys = request.keys.map((key) => key.subarray(0, MAX_NAME_LENGTH));
        return await render.turn({ ...request, keys }, untilDisconnect(caller));
      },
    }),
    validate: authorizer.method({
      permission: 'user',
      run: async (request, principal, caller) => {
        const keys = request.keys.length > 0 ? request.keys : [request];
        const names = keys.map(({ key }) => key);
        await authorizeProposal(principal, names, caller);
        const viewer = await identify(principal, caller);
        const mayReveal = viewer.isOperator;
        if (request.reveal && !mayReveal) throw new ConfetdError('permission_denied', REVEAL_DENIED);
        const change: PredictionRequest = {
          ...(await proposedChange(keys, viewer, principal, caller)),
          purpose: 'wait',
          isForWrite: true,
          strict: request.strict,
          allowsInvalid: request.allowsInvalid,
          reveal: request.reveal,
          runsNoCommands: await authorizer.authorizeCheck(principal, names, caller).then(
            () => false,
            () => true,
          ),
        };
        const refusals = await render.validate(change, untilDisconnect(caller));
        // A type is a part of its template, and may be computed from whatever that reads.
        const rejections = refusals.map(({ origin, quotesNothing, ...refusal }) =>
          maySee(viewer, quotesNothing ? 'message' : 'quote', origin)
            ? refusal
            : { ...refusal, template: '', key: '', problem: HIDDEN_REFUSAL },
        );
        return { rejections, mayReveal };
      },
    }),
    preview: authorizer.method({
      permission: 'user',
      check: checkPreview,
      run: async (request, principal, caller) => {
        const names = request.keys.map(({ key }) => key);
        const isPast = request.revision > 0;
        if (!isPast) await authorizeProposal(principal, names, caller);
        else if (
          !authorizer.allows(
            principal,
            names.map((key) => byteText(key)),
            'read',
          )
        )
          throw etcdError('permissionDenied');
        const viewer = await identify(principal, caller);
        // Templates may also read files and variables of this host, and proposed keys may choose them.
        if (!isPast && !viewer.isUser && !viewer.hasPageToken)
          throw new ConfetdError(
            'failed_precondition',
            'confetd: a preview shows parts of files, so it requires users: see docs/how-to/access.md',
          );
        // With the token, a preview shows what a check would show to the same caller.
        const asking = { ...viewer, asksForSecrets: viewer.hasPageToken };
        const change = await proposedChange(request.keys, asking, principal, caller);
        const described = await render.describeChange(
          { ...change, purpose: 'preview', pastRevision: request.revision },
          untilDisconnect(caller),
        );
        const preview = redactPreview(asking, described);
        // These are about the files and items of all users, whatever the keys are.
        return maySee(viewer, 'status', WHOLE_HOST) ? preview : { ...preview, errors: [] };
      },
    }),
    check: authorizer.method({
      permission: 'user',
      linearizableAuth: true,
      check: checkProposal,
      run: async ({ keys, reveal, isForWrite }, principal, caller) => {
        await authorizer.authorizeCheck(
          principal,
          keys.map(({ key }) => key),
          caller,
        );
        const identified = await identify(principal, caller);
        const mayReveal = identified.isOperator || (await isOperatorOnPage(identified, caller));
        if (reveal && !mayReveal) throw new ConfetdError('permission_denied', REVEAL_DENIED);
        const viewer = { ...identified, isOperator: identified.isOperator || reveal, asksForSecrets: true };
        const change = await proposedChange(keys, viewer, principal, caller);
        const response = await render.describeChange(
          { ...change, purpose: 'check', isForWrite, reveal },
          untilDisconnect(caller),
        );
        return { ...redactPreview(viewer, response), mayReveal };
      },
    }),
  };
}

/** What all predictions have in common. */
async function proposedChange(
  keys: readonly ProposedKey[],
  viewer: Viewer,
  { user }: Principal,
  caller: Caller,
): Promise<Omit<PredictionRequest, 'purpose'>> {
  return {
    keys: keys
      // No template sees a longer key.
      .filter(({ key }) => key.length <= MAX_NAME_LENGTH)
      .map(({ key, value }) => ({ key: byteText(key), value: value && byteText(value) })),
    requester: { user, address: caller.address, account: await caller.account?.() },
    mayRead: maySee(viewer, 'status', WHOLE_HOST)
      ? undefined
      : async (files) => files.map((subtrees) => maySee(viewer, 'status', { subtrees })),
  };
}

/** Names the caller's user, else the certificate, else the account on this host, else the address. */
async function authorOf({ user }: Principal, caller: Caller): Promise<string> {
  if (user !== '') return user;
  if (caller.certificate !== '') return `certificate ${caller.certificate}`;
  const uid = await caller.account?.();
  return uid === undefined
    ? caller.address && `a client at ${caller.address}`
    : `account ${await accountName(uid)}`;
}

function checkWait({ revision, timeoutMs, since, keys }: RenderWaitRequest): void {
  checkNotNegative('revision, since and timeout_ms', revision, since, timeoutMs);
  if (!fitsInWait(keys)) throw new ConfetdError('invalid_argument', `confetd: a wait has ${WAIT_LIMITS}`);
}

function checkPreview({ keys, revision }: RenderPreviewRequest): void {
  checkNotNegative('revision', revision);
  checkNames(keys);
  if (keys.length > MAX_PREVIEW_KEYS)
    throw new ConfetdError('invalid_argument', `confetd: a preview has at most ${MAX_PREVIEW_KEYS} keys`);
}

/** The number of keys is bounded by the size of a request only. */
function checkProposal({ keys, revision }: RenderPreviewRequest): void {
  if (revision !== 0) throw new ConfetdError('invalid_argument', 'confetd: a check takes no revision');
  checkNames(keys);
}

function checkNames(keys: RenderPreviewRequest['keys']): void {
  if (keys.length === 0 || keys.some(({ key }) => key.length === 0)) throw etcdError('emptyKey');
  if (keys.some(({ key }) => key.length > MAX_NAME_LENGTH))
    throw new ConfetdError(
      'invalid_argument',
      `confetd: templates don't see a key of more than ${MAX_NAME_LENGTH} bytes: use a shorter one`,
    );
}

/** Returns the subtrees that a hook or a file's template may read; none if there is no such hook or file. */
async function fileSubtrees(render: RenderControl, dest: string): Promise<readonly string[]> {
  const hook = (await render.briefStatus('none')).hooks.find(({ name }) => name === dest);
  if (hook !== undefined) return hook.subtrees;
  return (await render.why(dest, '', 0).catch(undefinedFor('not_found')))?.subtrees ?? [];
}

function checkNotNegative(fields: string, ...values: readonly number[]): void {
  if (values.some((value) => value < 0))
    throw new ConfetdError('invalid_argument', `confetd: ${fields} must not be negative`);
}

function briefResponse({ notableFiles, ...status }: BriefStatus): RenderStatusResponse {
  return { ...status, resources: [...notableFiles] };
}
