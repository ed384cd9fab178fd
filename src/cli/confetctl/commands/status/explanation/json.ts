/** The explanation of a file or a hook as JSON. Times are in RFC 3339, and names match the fields of the response. */
import type { GoJson, GoJsonObject } from '../../../../../lib/text/index.ts';
import {
  type HookStatus,
  type RenderCause,
  type RenderReconcile,
  RenderReconcile_Trigger,
  type RenderWhyResponse,
  RenderWhyResponse_DiffOutcome,
} from '../../../../../proto/generated/render.ts';
import { stateName } from '../../../../../proto/index.ts';
import { snakeCase, snakeCaseExcept } from '../../../../output/json-line.ts';
import { hookJson } from '../../../files/hooks.ts';
import { commandJson, enumJson, reasonJson, serviceJson, statusJson, timeJson } from '../../../files/json.ts';
import { describeAuthor } from '../files/status-text.ts';

/** The fields of a file's status that `fileJson` converts itself, or takes from the response, and those that it omits. */
const CONVERTED = [
  'dest',
  'name',
  'status',
  'sensitive',
  'subtrees',
  'cause',
  'check',
  'reload',
  'service',
  'lines',
] as const;
const OMITTED = [
  'src',
  'renders',
  'renderMs',
  'swaps',
  'swappedAt',
  'drifts',
  'reloads',
  'failedReloads',
  'failures',
  'succeededAt',
  'running',
  'certificateExpiresAt',
  'loaded',
] as const;

export function fileJson(response: RenderWhyResponse): GoJsonObject {
  const { status, cause, caused, newest } = response;
  return {
    dest: status?.dest,
    resource: status?.name,
    ...snakeCase(response, 'file', 'line'),
    template: response.templateFiles[0],
    template_files: response.templateFiles,
    syntax: response.syntax === '' ? null : response.syntax,
    item: response.item === '' ? null : response.item,
    ...statusJson(status?.status),
    ...(status && snakeCaseExcept(status, ...CONVERTED, ...OMITTED)),
    ...snakeCase(response, 'sensitive', 'known', 'subtrees'),
    keys: listJson(response.keys, ({ key, exists, revision, layer }) => ({
      key,
      exists,
      revision,
      ...(layer && { layer }),
    })),
    globs: listJson(response.globs, ({ glob, matches, revision, layer }) => ({
      glob,
      matches,
      revision,
      ...(layer && { layer }),
    })),
    directories: listJson(response.directories, (item) => snakeCase(item, 'directory', 'names')),
    others: listJson(response.others, (item) => snakeCase(item, 'kind', 'name', 'state')),
    newest: newest === undefined ? null : snakeCase(newest, 'key', 'revision'),
    cause: cause === undefined ? null : causeJson(cause),
    caused: caused === undefined ? null : reconcileJson(caused),
    reconciles: response.reconciles.map(reconcileJson),
    check: commandJson(status?.check),
    verify: commandJson(response.verify),
    reload: commandJson(status?.reload),
    service: serviceJson(status?.service),
    lines: status?.lines === undefined ? null : { ...status.lines },
    ...(response.edit && { edit: response.edit }),
    ...(response.diff === ''
      ? {}
      : {
          diff: response.diff,
          diff_outcome: enumJson(RenderWhyResponse_DiffOutcome, response.diffOutcome),
          diff_revision: response.diffRevision,
        }),
  };
}

export function hookWhyJson(hook: HookStatus): GoJsonObject {
  return {
    ...hookJson(hook),
    subtrees: hook.subtrees,
    patterns: hook.patterns,
    last_run: commandJson(hook.lastRun),
    last_output: hook.lastOutput,
  };
}

function causeJson({ revision, at, count, keys }: RenderCause): GoJson {
  return {
    revision,
    at: timeJson(at),
    count,
    keys: keys.map((change) => ({
      ...snakeCase(change, 'key', 'revision'),
      type: change.deleted ? 'delete' : 'put',
      author: describeAuthor(change) || null,
      changed_at: timeJson(change.changedAt),
      message: change.message,
    })),
  };
}

function listJson<T>(
  page: { readonly count: number; readonly list: readonly T[] } | undefined,
  json: (item: T) => GoJson,
): GoJson {
  return { count: page?.count ?? 0, list: (page?.list ?? []).map(json) };
}

function reconcileJson(reconcile: RenderReconcile): GoJson {
  return {
    at: timeJson(reconcile.at),
    trigger: enumJson(RenderReconcile_Trigger, reconcile.startedBy),
    state: stateName(reconcile),
    reason: reasonJson(reconcile.problem),
    ...snakeCase(reconcile, 'written', 'durationMs', 'revision', 'times'),
  };
}
