/** TODO: what it is, what it guarantees, where to start reading. */

export { compareRevisions, compareWithDisk, type Difference } from './compare.js';
export { documentHeader, documentProblems, type FileDocument, fileDocument } from './document.js';
export { formatContents, formatDifference } from './format.js';
export { changedKeys, requireHistory, withDeletionRevisions } from './key-changes.js';
export { locateError } from './locate-error.js';
export { byDest, Previewer, type PreviewFile, type PreviewOptions, RevisionPreview } from './previewer.js';
export { type ProposedKey, previewProposedKeys } from './proposal.js';
export { selectResources } from './selection.js';
export { validateTemplates } from './validation.js';
