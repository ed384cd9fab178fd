// The web page reads this answer, and can't import records.ts, whose other schemas need Node.js.

import * as v from 'valibot';

export const ControlAnswerSchema = v.object({
  /** `absent`: the host has nothing that the action applies to, such as no file of that name, or no pause to end. */
  state: v.picklist(['done', 'absent', 'failed']),
  text: v.string(),
});
