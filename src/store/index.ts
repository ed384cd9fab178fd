/** TODO: what it is, what it guarantees, where to start reading. */

export * from './member/index.js';
