/**
 * What we use of `node:http`, without its WebSocket. An ES module's import of a built-in module reads every export at once, and reading
 * `http.WebSocket` loads undici: 3 MiB of heap and 12 MiB more of Node.js' binary in memory, in every process.
 */
export const { Agent, createServer, request, STATUS_CODES, validateHeaderName, validateHeaderValue } =
  process.getBuiltinModule('node:http');
