import type { Proof, Question } from '../../service/index.js';
import type { Fields } from '../toml/fields.js';
import type { RecipeTexts } from './texts.js';
import type { Recipe } from './types.js';

const DEFAULT_PROOF_TIMEOUT_MS = 5_000;

/** Each proof has exactly one of these keys. */
const KINDS = ['exit', 'workers', 'sockets', 'log', 'command', 'http', 'socket', 'haproxy'] as const;
type Kind = (typeof KINDS)[number];

/** Reads `proof`. With a `base`, it may consist only of a timeout, or be missing. */
export function readProof(
  root: Fields,
  texts: RecipeTexts,
  base: Recipe | undefined,
): Pick<Recipe, 'proof' | 'proofTimeoutMs'> | undefined {
  const fields = root.table('proof', '{ exit = true }');
  if (fields === undefined) {
    if (base !== undefined || root.has('proof')) return base;
    return root.error(
      'proof',
      'proof is missing: write proof = { exit = true } if the reload command fails when the service refuses its configuration',
    );
  }
  const timeoutMs = fields.duration('timeout') ?? base?.proofTimeoutMs ?? DEFAULT_PROOF_TIMEOUT_MS;
  const kinds = KINDS.filter((kind) => fields.has(kind));
  const [kind] = kinds;
  const proof = kind === undefined ? base?.proof : proofOf(kind, fields, texts);
  fields.refuseUnknown();
  if (kinds.length > 1 || (kind === undefined && proof === undefined))
    return root.error('proof', `proof needs exactly one of ${KINDS.join(', ')}`);
  return proof === undefined ? undefined : { proof, proofTimeoutMs: timeoutMs };
}

function proofOf(kind: Kind, fields: Fields, texts: RecipeTexts): Proof | undefined {
  switch (kind) {
    case 'exit':
    case 'sockets':
      if (fields.boolean(kind) === false)
        return fields.error(kind, `${kind} = false proves nothing: write ${kind} = true`);
      return { type: kind };
    case 'workers': {
      const title = texts.pattern(fields, kind);
      return title === undefined ? undefined : { type: kind, title };
    }
    case 'log': {
      const taken = texts.pattern(fields, kind);
      const refused = texts.pattern(fields, 'refused');
      return taken === undefined ? undefined : { type: kind, taken, refused };
    }
    case 'haproxy': {
      const socket = texts.text(fields, kind);
      return socket === undefined ? undefined : { type: kind, socket };
    }
    default: {
      const ask = questionOf(kind, fields, texts);
      const changes = texts.pattern(fields, 'changes');
      const refused = texts.pattern(fields, 'refused');
      fields.require('changes', 'a regular expression for the text that a reload changes');
      if (ask === undefined || changes === undefined) return undefined;
      return { type: 'answer', ask, changes, refused };
    }
  }
}

function questionOf(
  kind: 'command' | 'http' | 'socket',
  fields: Fields,
  texts: RecipeTexts,
): Question | undefined {
  if (kind === 'command') {
    const command = texts.serviceCommand(fields, kind);
    return command === undefined ? undefined : { command };
  }
  const place = texts.text(fields, kind);
  if (kind === 'http') return place === undefined ? undefined : { http: place };
  const send = texts.text(fields, 'send');
  fields.require('send', 'send = "…", the line that is sent to the socket');
  return place === undefined || send === undefined ? undefined : { socket: place, send };
}
