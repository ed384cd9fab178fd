import { isUtf8 } from 'node:buffer';
import type { ConfigProblem, Resource } from '../confdir/index.ts';
import { stateOf } from '../model/index.ts';
import { type Difference, explainProblem } from './compare.ts';
import type { PreviewFile } from './dry-run.ts';
import type { PreviewedKeyChange } from './key-changes.ts';
import { locateReason } from './locate-error.ts';

export type DocumentProblem = Omit<ConfigProblem, 'severity'>;

/** One destination in the output of `--output json`. */
export interface FileDocument {
  readonly dest: string;
  /** The resource's name, its conf.d file with the line, and its template. */
  readonly resource: string;
  readonly file: string;
  readonly line: number;
  readonly template: string;
  readonly status: Difference['status'] | 'rendered' | 'ok';
  /** Why the file is blocked. */
  readonly reason?: string;
  /** Set if the text and the diff are left out. */
  readonly sensitive?: true;
  readonly text?: string;
  /** The content in base64, if it isn't valid UTF-8. */
  readonly base64?: string;
  readonly attributes?: readonly string[];
  /** Null if the file is too large or isn't text. */
  readonly diff?: string | null;
  readonly keys?: readonly PreviewedKeyChange[];
  readonly moreKeys?: number;
  /** Result of the file's checks, if it has any. `ok` is null if it has stayed unchecked. */
  readonly check?: { readonly ok: boolean | null; readonly outcome: string };
  readonly errors: readonly DocumentProblem[];
}

/** Converts a file and its difference to an entry of the JSON output. */
export function fileDocument(
  file: PreviewFile,
  difference: Difference | undefined,
  withText: boolean,
): FileDocument {
  const { resource, content, isSensitive } = file;
  const problem = explainProblem(file, difference);
  const hasFailed = stateOf(problem?.reason) === 'Failed';
  const plainStatus = problem === undefined ? 'rendered' : hasFailed ? 'failed' : 'blocked';
  return {
    ...documentHeader(resource),
    status: difference?.status ?? plainStatus,
    ...(problem === undefined || hasFailed ? {} : { reason: problem.message }),
    ...(isSensitive ? { sensitive: true } : {}),
    ...(withText && !isSensitive && content !== undefined ? encodeContent(content) : {}),
    ...(difference === undefined
      ? {}
      : {
          attributes: difference.attributes,
          diff: difference.diff ?? null,
          keys: difference.keys,
          moreKeys: difference.moreKeys,
        }),
    errors:
      problem !== undefined && hasFailed
        ? documentProblems([locateReason(problem.reason, problem.message, resource)], 'error')
        : [],
  };
}

/** The fields that identify a destination in the JSON output. */
export function documentHeader({ dest, name, position: { file, line }, srcPath }: Resource) {
  return { dest, resource: name, file, line, template: srcPath };
}

function encodeContent(content: Buffer): Pick<FileDocument, 'text' | 'base64'> {
  return isUtf8(content) ? { text: content.toString('utf8') } : { base64: content.toString('base64') };
}

/** Converts the errors, or the warnings, to entries of the JSON output. */
export function documentProblems(
  problems: readonly ConfigProblem[],
  severity: ConfigProblem['severity'],
): readonly DocumentProblem[] {
  return problems
    .filter((problem) => problem.severity === severity)
    .map(({ file, line, column, message }) => ({ file, line, column, message }));
}
