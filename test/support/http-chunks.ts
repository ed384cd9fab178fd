import { connect } from 'node:net';

/**
 * Posts JSON and returns the first `count` chunks of the response, as its chunked encoding delimits them: Node's client
 * hides these boundaries. Skips chunks that are only a line feed, which etcd sends after a large message.
 */
export async function postForChunks(url: string, request: object, count: number): Promise<string[]> {
  const { host, hostname, port, pathname } = new URL(url);
  const body = JSON.stringify(request);
  const socket = connect(Number(port), hostname).setEncoding('latin1');
  socket.write(`POST ${pathname} HTTP/1.1\r\nHost: ${host}\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  let received = '';
  for await (const data of socket) {
    received += data;
    // JSON has no carriage returns, so sizes and chunks alternate after the head. The last line is incomplete.
    const lines = received.split('\r\n\r\n')[1]?.split('\r\n').slice(0, -1) ?? [];
    const chunks = lines.filter((line, at) => at % 2 === 1 && line !== '\n');
    if (chunks.length >= count) return chunks.slice(0, count);
  }
  throw new Error(`the response has fewer than ${count} chunks: ${received.slice(0, 200)}`);
}
