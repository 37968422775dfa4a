/**
 * Re-exports the parts of `node:http` that Trimast uses. Importing a built-in module reads all its exports, and reading
 * `http.WebSocket` loads undici, which costs every process 3 MiB of heap and 12 MiB of resident code.
 */
export const { Agent, createServer, request, STATUS_CODES, validateHeaderName, validateHeaderValue } =
  process.getBuiltinModule('node:http');
