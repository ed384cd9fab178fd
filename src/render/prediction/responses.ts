// The answers of the calls `Validate`, `Preview` and `Check`.

import { type Finding, fails } from '../../grading/index.ts';
import {
  PreviewedFile_Effect as Effect,
  PreviewedFile,
  type RenderPreviewResponse,
} from '../../proto/generated/render.ts';
import type { Refusal } from '../../proto/index.ts';
import { encodeReason } from '../status/index.ts';
import { foresee, refuses } from './foresee.ts';
import { describeFile, type ListedFile, listFiles } from './listing.ts';
import { describeRevision } from './past.ts';
import { gradeOf, type PredictedProblem } from './problem.ts';
import type { Context } from './request.ts';
import { findUnreadKeys } from './unread-keys.ts';

const MAX_ERRORS = 50;
const MAX_REFUSALS = 20;

/** Why a change that waits must not be stored. */
export async function findRefusals(context: Context): Promise<readonly Refusal[]> {
  const { files, problems } = await foresee(context);
  const refusalsOf = (
    found: readonly PredictedProblem[],
    file: Pick<Refusal, 'dest' | 'template' | 'origin'>,
  ) =>
    found
      .filter((problem) => refuses(problem, context.request))
      .map(({ reason: { code }, message, key = '', quotesNothing = false }): Refusal => {
        const isLastServer = code === 'LastServerRemoved' || undefined;
        return { ...file, code, key, problem: message, quotesNothing, isLastServer };
      });
  const refusals = [
    ...refusalsOf(problems, { dest: '', template: '', origin: { subtrees: [''], isPrivate: false } }),
    ...files.flatMap(({ after: { resource, isPrivate, isSensitive }, problems: own }) => {
      // What may quote a sensitive file is already redacted.
      const origin = { subtrees: resource.subtrees, isPrivate: isPrivate && !isSensitive };
      const all = refusalsOf(own, { dest: resource.dest, template: resource.src, origin });
      // The other errors of the file only follow from these.
      const plain = all.filter(({ key, isLastServer }) => key !== '' || isLastServer);
      return plain.length > 0 ? plain : all;
    }),
  ];
  return refusals.slice(0, MAX_REFUSALS);
}

/** How the files would change, and for a check, what their checks say. */
export async function describeChange(context: Context): Promise<RenderPreviewResponse> {
  const { request } = context;
  if (request.pastRevision) return await describeRevision(request.pastRevision, context);
  const prediction = await foresee(context);
  const { revision, files, hidden, problems } = prediction;
  const shown: ListedFile[] = [];
  const unseen: ListedFile[] = [];
  for (const file of files) {
    // Each file costs a diff.
    await context.daemon.clock.yield();
    const listed = describeFile(file, context);
    if (listed !== undefined) (file.isHidden ? unseen : shown).push(listed);
  }
  const { failing, ...unread } = await findUnreadKeys(prediction, context);
  const mentioned = failing.flatMap(({ resource: { dest, subtrees }, reason, renderer }) => {
    if (reason === undefined || shown.some(({ file }) => file.dest === dest)) return [];
    const problem = encodeReason(reason, { dest });
    const file = { dest, subtrees: [...subtrees], problem, diffIsPrivate: renderer.inputs.isPrivate };
    return { file: PreviewedFile.fromPartial({ ...file, effect: Effect.UNCHANGED, diff: '' }), findings: [] };
  });
  const findings = new Set<Finding>([
    ...problems.flatMap((problem) => gradeOf(problem, 'check') ?? []),
    ...[...shown, ...unseen].flatMap((listed) => listed.findings),
    ...(hidden.length > 0 ? (['unchecked'] as const) : []),
  ]);
  const isFailure = (finding: Finding) => fails(finding, 'check');
  return {
    ...listFiles([...shown, ...mentioned], request.purpose === 'check' ? 'check' : 'preview'),
    ...unread,
    revision,
    errors: problems.slice(0, MAX_ERRORS).map(({ message }) => message),
    hidden: hidden.length,
    hiddenFailures: unseen.filter((one) => one.findings.some(isFailure)).length,
    findings: [...findings],
    isGraded: true,
    hooks: [],
    host: '',
    mayReveal: false,
  };
}
