/** Error codes (RFC 9113, section 7). */
export const CODE = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refusedStream: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
} as const;

/** An error of the peer that ends the connection (RFC 9113, section 5.4.1). */
export class ConnectionError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }

  static protocol(message: string): ConnectionError {
    return new ConnectionError(CODE.protocol, message);
  }

  static frameSize(message: string): ConnectionError {
    return new ConnectionError(CODE.frameSize, message);
  }

  static compression(message: string): ConnectionError {
    return new ConnectionError(CODE.compression, message);
  }
}
