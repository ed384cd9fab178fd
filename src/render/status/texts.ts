import type { Mirror } from '../../backends/index.ts';
import { bytesOf, hasPrivateKey } from '../../lib/text/index.ts';
import {
  FileText,
  FileText_Omission as Omission,
  type RenderWhyResponse,
} from '../../proto/generated/render.ts';
import { isForeign, type ManagedFile } from '../desired/index.ts';
import { OTHERS_READ, type RenderFiles } from '../disk/index.ts';

/** Bounds for the size of a response: of the file, and of all its templates together. */
const MAX_BYTES = 256 * 1024;
const MAX_TEMPLATES = 20;

type Disk = Pick<RenderFiles, 'resolve' | 'read'>;

/** Reads a file and its templates for a caller who may read the file's keys. */
export async function readFileTexts(
  file: ManagedFile,
  { sensitive }: Pick<RenderWhyResponse, 'sensitive'>,
  disk: Disk,
  keys: Mirror,
): Promise<Pick<RenderWhyResponse, 'content' | 'templates'>> {
  const content = sensitive ? omit(file.dest, Omission.SENSITIVE) : await readContent(file, disk);
  // The secret of a sensitive file may be written in its template.
  if (content.omitted === Omission.SENSITIVE) return { content, templates: [] };
  // Not all of the template's `files`: those may be the templates of other users' files, and of sensitive ones.
  const paths = file.definition.template?.namedFiles ?? [file.resource.srcPath];
  const templates: FileText[] = [];
  let remainingBytes = MAX_BYTES;
  for (const path of paths.slice(0, MAX_TEMPLATES)) {
    const stored = keys.get(path);
    const text =
      file.resource.templateRoot === undefined
        ? (await read(path, disk))?.content
        : stored && bytesOf(stored.value);
    const template = text ? truncate(path, text, remainingBytes) : omit(path, Omission.UNREADABLE);
    remainingBytes -= template.text.length;
    templates.push(template);
  }
  return { content, templates };
}

async function readContent(file: ManagedFile, disk: Disk): Promise<FileText> {
  const { dest, resource, history } = file;
  const found = await read(dest, disk);
  if (found === undefined) return omit(dest, Omission.UNREADABLE);
  // The mode and the content may have changed since the file was last assessed.
  if (resource.sensitive !== false && ((found.mode & OTHERS_READ) === 0 || hasPrivateKey(found.content)))
    return omit(dest, Omission.SENSITIVE);
  if (isForeign(file, found.content)) return omit(dest, Omission.FOREIGN);
  // Nothing records what a version from before the last restart has read.
  const isPrivate = history.isPrivate || history.totals.succeededAt === 0;
  return { ...truncate(dest, found.content, MAX_BYTES), isPrivate };
}

/** The file's status reports why it can't be read, so the error is dropped here. */
function read(path: string, disk: Disk) {
  return disk
    .resolve(path)
    .then((resolved) => disk.read(resolved))
    .catch(() => undefined);
}

function truncate(path: string, content: Buffer, maxBytes: number): FileText {
  // A copy, because a view would take its whole buffer along to the other thread.
  const text = Buffer.copyBytesFrom(content, 0, maxBytes);
  return FileText.fromPartial({ path, size: content.length, text });
}

function omit(path: string, omitted: Omission): FileText {
  return FileText.fromPartial({ path, omitted });
}
