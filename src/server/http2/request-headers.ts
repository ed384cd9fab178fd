/** The memory overhead of a string. */
const STRING_BYTES = 16;

/** The headers of a request, which `node:http2` has validated. */
export class RequestHeaders {
  /** Alternating names and values. Each character is one byte. */
  readonly fields: readonly string[];
  /** The approximate size in memory. */
  readonly bytes: number;
  readonly method: string;
  readonly path: string;

  constructor(fields: readonly string[]) {
    this.fields = fields;
    this.bytes = fields.reduce((sum, { length }) => sum + length + STRING_BYTES, 0);
    this.method = this.get(':method') ?? '';
    this.path = this.get(':path') ?? '';
  }

  /** The first value with this name. Node's own object joins repeated fields, whereas etcd reads the first. */
  get(name: string): string | undefined {
    const { fields } = this;
    for (let at = 0; at < fields.length; at += 2) if (fields[at] === name) return fields[at + 1];
    return undefined;
  }
}

/** Converts alternating names, in lower case, and values to the headers that `node:http2` sends. */
export function toHeaderObject(fields: readonly string[]): Record<string, string | string[]> {
  const headers: Record<string, string | string[]> = Object.create(null);
  for (let at = 0; at < fields.length; at += 2) {
    const [name, value] = [fields[at] as string, fields[at + 1] as string];
    const earlier = headers[name];
    if (earlier === undefined) headers[name] = value;
    else if (typeof earlier === 'string') headers[name] = [earlier, value];
    else earlier.push(value);
  }
  return headers;
}
