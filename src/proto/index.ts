/** TODO: what it is, what it guarantees, where to start reading. */

export { createdAt, deleteOp, modifiedAt, putOp, rangeOp } from './operations.js';
export { BinaryReader, BinaryWriter, EMPTY, WireType } from './wire.js';
