/**
 * Removes `user:password@` from an address such as `redis://user:password@host`, for messages. The address needn't be a
 * valid URL. The path of a socket is returned as it is.
 */
export function withoutUserinfo(address: string): string {
  return address.startsWith('/') ? address : address.replace(/^([a-z]+:\/\/)?[^/].*@/is, '$1');
}
