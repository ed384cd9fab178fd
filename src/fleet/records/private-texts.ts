// On a store with users, a record's texts that may quote a value or a command's output are kept in a second key, which
// narrow roles can't read. That key has the same name below the private directory, and its value is the list of the texts,
// in the order of the record. In the record, each ends with a note instead. `private-writer.ts` splits the records.

import { lacksPermission, messageOf, PRIVATE_DIRECTORY, RESERVED_DIRECTORY } from '../../lib/index.ts';
import { bytesOf, parseJson } from '../../lib/text/index.ts';
import { type Entry, type FleetApi, toEntry } from '../api.ts';
import { readRanges } from './ranges.ts';

/** Readers find the places of the texts by this note, so its wording is part of the format. */
const PRIVATE_NOTE =
  '[redacted: ask a user who may read all keys, or for your own files, run confetctl status on that host]';

/** What stands for a text in its record, by where the text is: in the private directory, or nowhere, for one of two causes. */
export const NOTES = {
  private: PRIVATE_NOTE,
  denied: `[left out: its writer needs the permission readwrite ${PRIVATE_DIRECTORY} --prefix; see its log]`,
  upgrading: '[left out while a host runs confetd 0.2: run confetctl status on that host]',
};

/** Whether a message, or a whole record, has a note in place of a text. */
export function isWithheld(text: string): boolean {
  return Object.values(NOTES).some((note) => text.includes(note));
}

/** Reads at most 64 keys in one request, and returns those that exist. */
export type ReadKeys = (keys: readonly string[]) => Promise<readonly Omit<Entry, 'createRevision'>[]>;

const MAX_KEYS = 64;

type RecordEntry = Pick<Entry, 'key' | 'value' | 'modRevision'>;

export function privateKey(key: string): string {
  return PRIVATE_DIRECTORY + key.slice(RESERVED_DIRECTORY.length);
}

/** Puts the private texts back into records, as far as the user may read them. Never store such a record again. */
export async function withPrivateTexts<One extends RecordEntry>(
  entries: readonly One[],
  read: ReadKeys,
): Promise<readonly One[]> {
  const keys = entries.flatMap(({ key, value }) => (value.includes(PRIVATE_NOTE) ? privateKey(key) : []));
  const found = new Map<string, RecordEntry>();
  try {
    while (keys.length > 0) for (const one of await read(keys.splice(0, MAX_KEYS))) found.set(one.key, one);
  } catch (error) {
    if (!lacksPermission(error)) throw error;
  }
  return entries.map((entry) => join(entry, found.get(privateKey(entry.key))));
}

function join<One extends RecordEntry>(entry: One, stored: RecordEntry | undefined): One {
  // Newer texts are those of the next version of the record.
  const texts = stored && stored.modRevision <= entry.modRevision && parseJson(stored.value);
  if (!Array.isArray(texts)) return entry;
  const record = parseJson(entry.value, (_name, value: unknown): unknown =>
    typeof value === 'string' && value.endsWith(PRIVATE_NOTE) ? (texts.shift() ?? value) : value,
  );
  return record === undefined ? entry : { ...entry, value: JSON.stringify(record) };
}

/** A store whose reads and watches return records with their private texts. */
export function readingPrivateTexts(api: FleetApi): Pick<FleetApi, 'range' | 'watch'> {
  const read: ReadKeys = async (keys) => {
    const requests = keys.map((key) => ({ key: bytesOf(key) }));
    return (await readRanges(api, requests)).ranges.flat();
  };
  return {
    async range(request) {
      const response = await api.range(request);
      if (!response.kvs.some(({ value }) => value.includes(PRIVATE_NOTE))) return response;
      const entries = await withPrivateTexts(response.kvs.map(toEntry), read);
      const kvs = response.kvs.map((kv, index) => ({ ...kv, value: bytesOf(entries[index]?.value ?? '') }));
      return { ...response, kvs };
    },
    watch(range, after, listener) {
      let isOver = false;
      let delivered = Promise.resolve();
      const end = (reason: string): void => {
        if (!isOver) listener.ended(reason);
        isOver = true;
      };
      const watch = api.watch(range, after, {
        changes(changes) {
          const deliver = async (): Promise<void> => {
            const written = changes.flatMap(({ entry }) => entry ?? []);
            const joined = (await withPrivateTexts(written, read)).values();
            if (!isOver)
              listener.changes(
                changes.map(({ key, entry }) => ({ key, entry: entry && joined.next().value })),
              );
          };
          delivered = delivered.then(deliver).catch((error: unknown) => end(messageOf(error)));
        },
        ended: (reason) => void delivered.then(() => end(reason)),
      });
      return {
        close() {
          isOver = true;
          watch.close();
        },
      };
    },
  };
}
