interface Field {
  readonly name: string;
  readonly value: string;
}

/** The static table (RFC 7541, appendix A), from index 1 on. */
const STATIC: readonly Field[] = [
  ...[':authority', ':method GET', ':method POST', ':path /', ':path /index.html', ':scheme http'],
  ...[':scheme https', ':status 200', ':status 204', ':status 206', ':status 304', ':status 400'],
  ...[':status 404', ':status 500', 'accept-charset', 'accept-encoding gzip, deflate', 'accept-language'],
  ...['accept-ranges', 'accept', 'access-control-allow-origin', 'age', 'allow', 'authorization'],
  ...['cache-control', 'content-disposition', 'content-encoding', 'content-language', 'content-length'],
  ...['content-location', 'content-range', 'content-type', 'cookie', 'date', 'etag', 'expect', 'expires'],
  ...['from', 'host', 'if-match', 'if-modified-since', 'if-none-match', 'if-range', 'if-unmodified-since'],
  ...['last-modified', 'link', 'location', 'max-forwards', 'proxy-authenticate', 'proxy-authorization'],
  ...['range', 'referer', 'refresh', 'retry-after', 'server', 'set-cookie', 'strict-transport-security'],
  ...['transfer-encoding', 'user-agent', 'vary', 'via', 'www-authenticate'],
].map((line) => {
  const [name = '', ...value] = line.split(' ');
  return { name, value: value.join(' ') };
});

/** Added to the length of a field to get its size in the table (RFC 7541, section 4.1). */
const OVERHEAD_BYTES = 32;

export function fieldSize(name: string, value: string): number {
  return name.length + value.length + OVERHEAD_BYTES;
}

/** HPACK's index address space: the static table, followed by the dynamic table with its newest entry first. */
export class HeaderTable {
  /** The dynamic table, oldest entry first. */
  readonly #dynamic: Field[] = [];
  #bytes = 0;
  #maxBytes: number;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  at(index: number): Field | undefined {
    return index <= STATIC.length
      ? STATIC[index - 1]
      : this.#dynamic[this.#dynamic.length + STATIC.length - index];
  }

  /** The index of the field; 0 if there is none. */
  indexOf(name: string, value: string): number {
    return this.#find((field) => field.name === name && field.value === value);
  }

  indexOfName(name: string): number {
    return this.#find((field) => field.name === name);
  }

  /** Adds a field, evicting old entries as needed. Returns false if the field is larger than the whole table. */
  add(name: string, value: string): boolean {
    const bytes = fieldSize(name, value);
    this.#evictTo(this.#maxBytes - bytes);
    if (bytes > this.#maxBytes) return false;
    this.#dynamic.push({ name, value });
    this.#bytes += bytes;
    return true;
  }

  resize(maxBytes: number): void {
    this.#maxBytes = maxBytes;
    this.#evictTo(maxBytes);
  }

  #evictTo(maxBytes: number): void {
    while (this.#bytes > maxBytes) {
      const oldest = this.#dynamic.shift();
      if (oldest === undefined) return;
      this.#bytes -= fieldSize(oldest.name, oldest.value);
    }
  }

  #find(matches: (field: Field) => boolean): number {
    const staticIndex = STATIC.findIndex(matches);
    if (staticIndex !== -1) return staticIndex + 1;
    const dynamicIndex = this.#dynamic.findLastIndex(matches);
    return dynamicIndex === -1 ? 0 : STATIC.length + this.#dynamic.length - dynamicIndex;
  }
}
