import * as v from 'valibot';
import { STATES } from '../../proto/index.js';
import { RevisionSchema } from '../records/parse.js';

const CountSchema = v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0)), 0);

export const HostSummarySchema = v.object({
  /** The most severe state of its files and hooks. An error of its configuration or its source is a failure. */
  state: v.picklist(STATES),
  /** Every change up to this revision that affects the host has been applied, or is explained in its details. */
  revision: RevisionSchema,
  /** The numbers of its files and hooks, of those that aren't up to date, and of its warnings. 0 isn't written. */
  files: CountSchema,
  hooks: CountSchema,
  problems: CountSchema,
  warnings: CountSchema,
  /** The version of confetd. */
  version: v.string(),
  /** Of the conf.d and the templates that it has loaded; '' until it has. */
  digest: v.string(),
  /** Its confetd has shut down cleanly. */
  stopped: v.optional(v.boolean(), false),
});

/** The record `hosts/NAME`, whose size doesn't depend on the host's files. */
export type HostSummary = Readonly<v.InferOutput<typeof HostSummarySchema>>;
