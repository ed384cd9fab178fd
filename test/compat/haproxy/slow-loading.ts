/**
 * A script for `lua-load` that delays HAProxy by a second after it has parsed its files, and before it binds its
 * addresses. It creates the file `loading` at the beginning of that second.
 */
export const SLOW_LOADING = `core.register_init(function()
  io.open('loading', 'w'):close()
  os.execute('sleep 1')
end)
`;
