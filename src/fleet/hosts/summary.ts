import * as v from 'valibot';
import { STATES } from '../../proto/index.ts';
import { RevisionSchema } from '../records/parse.ts';
import { StringsSchema } from './bounds.ts';
import { ReleaseSchema } from './protocol.ts';

export const CountSchema = v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0)), 0);

export const HostSummarySchema = v.object({
  /** The most severe state of its files and hooks. An error of its configuration or source, or an invalid list, is a failure. */
  state: v.picklist(STATES),
  /** Every change up to this revision has been applied to its files, or is explained in its details; 0 if unknown. */
  revision: RevisionSchema,
  /** The numbers of its files and hooks, of the files that aren't up to date, and of its warnings. 0 isn't written. */
  files: CountSchema,
  hooks: CountSchema,
  problems: CountSchema,
  warnings: CountSchema,
  /** The host has no file, but a `for_each` that a new key would give one. */
  awaitsItems: v.optional(v.boolean()),
  ...ReleaseSchema.entries,
  /** Of the conf.d and the templates that it has loaded; '' until it has. */
  digest: v.string(),
  /** Hashes of its other records; '' if it has none. Whoever has read one needn't read it from another host. */
  details: v.optional(v.string(), ''),
  resources: v.optional(v.string(), ''),
  /** The member's ID in hex, if the host is a member of the store. */
  member: v.optional(v.string()),
  /** Its confetd has shut down cleanly. */
  stopped: v.optional(v.boolean(), false),
  /** With `stopped`: the subtrees that the files of its running services read. A host with `--ephemeral` names none. */
  served: v.optional(StringsSchema),
});

/** The record `hosts/NAME`, whose size doesn't depend on the files of a running host. */
export type HostSummary = Readonly<v.InferOutput<typeof HostSummarySchema>>;
