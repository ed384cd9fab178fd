import type { Snapshot } from '../../backends/index.ts';
import { fails } from '../../grading/index.ts';
import { silentLog } from '../../lib/io/index.ts';
import { writeStderr } from '../../lib/log/index.ts';
import { isPrinted } from '../../render/confdir/index.ts';
import {
  describeReason,
  type RenderDeps,
  type RenderEvent,
  renderOnce,
  terminal,
} from '../../render/index.ts';
import { problemOf, type RenderCommandOutput } from '../../render/preview/index.ts';

/**
 * Writes the OUT of each `--template IN:OUT` as a one-shot run would, but only if all templates have rendered. Returns
 * the result with the errors of that run.
 */
export async function writeOutputs(
  result: RenderCommandOutput & { readonly snapshot: Snapshot },
  deps: RenderDeps,
  { strict, signal }: { readonly strict: boolean; readonly signal: AbortSignal },
): Promise<RenderCommandOutput> {
  const files = result.files.map(({ file }) => file);
  const hasFailed = files.some(
    (file) =>
      problemOf(file) !== undefined ||
      (file.warnings.some(({ isExpected }) => !isExpected) && fails('warning', 'once', { strict })),
  );
  const resources = files.map(({ resource }) => resource).filter((resource) => !isPrinted(resource));
  if (hasFailed || resources.length === 0) return result;

  const show = terminal({ write: writeStderr, color: false, cwd: process.cwd() });
  const source = { load: () => Promise.resolve(result.snapshot), history: undefined };
  // The caller prints the errors and warnings. Only this run looks at the modes of the files.
  const warnings = [...result.warnings];
  const onEvent = (event: RenderEvent): void => {
    if (event.type === 'written') show(event);
    if (event.type !== 'warning') return;
    const exposure = describeReason({ code: 'SecretReadable' }, event.dest);
    if (event.message.includes(exposure)) warnings.push(`${event.dest}: ${exposure}`);
  };
  const written = await renderOnce(
    resources,
    source,
    { ...deps, log: silentLog },
    {
      templates: undefined,
      stateDirectory: undefined,
      // The command is asked for the text of these keys, and has no option that would release a file.
      options: { strict, acceptSource: true },
      onEvent,
      signal,
    },
  );
  const failed = written.files.filter(({ state }) => state !== 'UpToDate');
  return { ...result, warnings, errors: failed.map(({ dest, error }) => `${dest}: ${error}`) };
}
