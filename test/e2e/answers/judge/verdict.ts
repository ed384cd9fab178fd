import type { Exemption } from './exemptions.ts';

export const WRONG_ANSWERS = ['false success', 'false alarm', 'disagreement', 'useless advice'] as const;

export type WrongAnswer = (typeof WRONG_ANSWERS)[number];

/** What a judge has to say about an answer. A true answer gets no verdict. */
export type Verdict = { readonly kind: WrongAnswer; readonly what: string } | Exemption;

export const wrong = (kind: WrongAnswer, what: string): Verdict => ({ kind, what });
