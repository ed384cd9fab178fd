import type { Declaration, Resource } from '../../confdir/index.ts';
import type { Records, StoredRecord } from '../../disk/index.ts';
import { parseScope } from './definition.ts';

/** What conf.d declares besides the resources that a process renders. */
export interface Declared {
  /** All resources of conf.d, if a run renders only some. */
  readonly all?: readonly Resource[] | undefined;
  /** No error hides a resource, so one that is missing was removed. */
  readonly isComplete?: boolean | undefined;
}

/** What a record says about the resource that has written its file. */
interface Writer extends Declaration {
  readonly src: string;
  readonly isOfItem: boolean;
}

/**
 * Finds the files that resources have written before the text of their `dest` was edited. A variable that has another
 * value is no edit.
 *
 * conf.d gives a resource no lasting identity. So a resource counts as edited if its file of conf.d no longer has the old
 * `dest`, but has a new one for the same template or under the same name. Otherwise it was removed, which hands its file
 * over: the record then forgets the resource, so that no later one passes for its successor.
 */
export class FormerFiles {
  readonly #records: Pick<Records, 'of' | 'all'>;
  readonly #isDaemon: boolean;
  readonly #found = new Map<string, Writer>();
  /** Identifies the declarations for which the records were last searched. */
  #searchedFor: string | undefined;

  constructor(records: Pick<Records, 'of' | 'all'>, isDaemon: boolean) {
    this.#records = records;
    this.#isDaemon = isDaemon;
  }

  /** Returns a resource for each former file of these resources, by its destination. */
  async find(
    resources: readonly Resource[],
    { all = resources, isComplete = false }: Declared,
  ): Promise<Map<string, Resource>> {
    const declarations = JSON.stringify([isComplete, all.map(({ declaration }) => declaration)]);
    if (declarations !== this.#searchedFor) await this.#search(all, isComplete);
    this.#searchedFor = declarations;
    const files = new Map<string, Resource>();
    for (const [dest, writer] of this.#found) {
      const successor = successorOf(writer, all);
      if (successor === undefined || !resources.includes(successor)) continue;
      // A daemon removes the old names of a `for_each`, like the files of deleted items.
      const isPruned = this.#isDaemon && writer.isOfItem && successor.forEach?.prune === true;
      if (!isPruned) files.set(dest, formerFile(successor, dest, writer));
    }
    return files;
  }

  /** Called when a file is gone or accepted, or is managed again. */
  forget(dest: string): void {
    this.#found.delete(dest);
  }

  async #search(all: readonly Resource[], isComplete: boolean): Promise<void> {
    const texts = new Set(all.flatMap(({ declaration }) => (declaration ? textOf(declaration) : [])));
    const dests = new Set(all.flatMap(({ dest, forEach }) => (forEach === undefined ? dest : [])));
    const records = texts.size === 0 && !isComplete ? [] : await this.#records.all(dests);
    const candidates = records.flatMap((record) => {
      const writer = writerOf(record);
      return writer === undefined || dests.has(record.dest) || texts.has(textOf(writer))
        ? []
        : { record, writer };
    });
    const earlier = new Set(this.#found.keys());
    this.#found.clear();
    if (candidates.length === 0) return;

    // The evaluation of a file reports a record that can't be read.
    const declared = [...dests].map((dest) => this.#records.of(dest));
    await Promise.all(declared.map((record) => record.load().catch(() => undefined)));
    const isKnown = ({ dest, value }: StoredRecord): boolean => value.isLeftBehind || earlier.has(dest);
    const written = new Set(
      [...records, ...declared].flatMap((record) => {
        const declaration = record.value.applied?.declaration;
        return declaration === undefined || isKnown(record) ? [] : textOf(declaration);
      }),
    );
    const added = all.filter(({ declaration }) => declaration && !written.has(textOf(declaration)));
    const files = new Set(all.map(({ declaration }) => declaration?.file));
    for (const { record, writer } of candidates) {
      if (successorOf(writer, isKnown(record) ? all : added)) this.#found.set(record.dest, writer);
      // The record of an item stays as it is, because a renamed `for_each` goes on with it.
      else if (!writer.isOfItem && (isComplete || files.has(writer.file))) await handOver(record);
    }
  }
}

function textOf({ file, dest }: Declaration): string {
  return JSON.stringify([file, dest]);
}

/** Undefined if the record has no file that confetd has put in place. One that was left behind may still need a reload. */
function writerOf({ value: { applied, item, isLeftBehind } }: StoredRecord): Writer | undefined {
  if (applied?.declaration === undefined || (applied.sha256 === '' && !isLeftBehind)) return undefined;
  return { ...applied.declaration, src: parseScope(applied).src, isOfItem: item !== undefined };
}

/** The template decides first, because a name changes with the resource's place in its file. */
function successorOf({ file, name, src }: Writer, resources: readonly Resource[]): Resource | undefined {
  const ofFile = resources.filter(({ declaration }) => declaration?.file === file);
  const ofTemplate = ofFile.filter((resource) => resource.src === src);
  return (
    (ofTemplate.length > 0 ? ofTemplate : ofFile).find((resource) => resource.name === name) ?? ofTemplate[0]
  );
}

/** The file keeps the service of its successor, which is asked whether it still loads the file. */
function formerFile(successor: Resource, dest: string, { file, name, dest: text }: Writer): Resource {
  return {
    ...successor,
    name: `${successor.name} (former)`,
    dest,
    declaration: { file, name, dest: text },
    forEach: undefined,
    groupName: undefined,
    probe: undefined,
    absent: true,
    stays: { detail: `the resource ${successor.name} now has another dest` },
  };
}

/** If the record can't be saved, the next start hands the file over. */
async function handOver(record: StoredRecord): Promise<void> {
  const { applied } = record.value;
  record.set({
    ...record.value,
    applied: applied && { ...applied, declaration: undefined },
    isLeftBehind: false,
  });
  await record.save().catch(() => undefined);
}
