import type { DiskFile } from '../../../../../src/lib/io/disk.ts';

/** A file in memory. */
export class MemoryFile implements DiskFile {
  bytes: Buffer = Buffer.alloc(0);
  async size(): Promise<number> {
    return this.bytes.length;
  }
  async read(position: number, length: number): Promise<Buffer> {
    return Buffer.from(this.bytes.subarray(position, position + length));
  }
  async write(position: number, data: Buffer): Promise<void> {
    const end = position + data.length;
    if (end > this.bytes.length)
      this.bytes = Buffer.concat([this.bytes, Buffer.alloc(end - this.bytes.length)]);
    data.copy(this.bytes, position);
  }
  async truncate(): Promise<void> {}
  async sync(): Promise<void> {}
  async close(): Promise<void> {}
}
