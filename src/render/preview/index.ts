/** TODO: what it is, what it guarantees, where to start reading. */

export { againstDisk, between, type Difference } from './compare.js';
export { type FileDocument, fileDocument, namesOf, placesOf } from './document.js';
export { problemOf } from './faults.js';
export { changedKeys, historyOf, withDeletions } from './keys.js';
export { byDest, Moment, Previewer, type PreviewFile, type PreviewOptions } from './previewer.js';
export { type ProposedKey, propose } from './proposal.js';
export { selection } from './selection.js';
export { differenceText, textsOf } from './text.js';
export { validateTemplates } from './validation.js';
