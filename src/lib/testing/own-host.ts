/**
 * A loopback address unique to this test process (on Linux). No other test's server and no outgoing connection takes a
 * port on it, so a server can stop and restart at the same address.
 */
export const ownHost: string =
  process.platform === 'linux'
    ? `127.${64 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`
    : '127.0.0.1';
