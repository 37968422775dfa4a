/** Calls the registry's maintenance routes, which respond with JSON values, one per line. */
import { maintenancePath } from '../../api/image-registry/reports.ts';
import { ApiError } from '../../api/status.ts';
import type { HttpsTransport } from '../../client/https-transport.ts';
import { CliError } from '../cli-error.ts';

/** Nodes may have to read many GiB before the first line. */
const timeoutMs = 3_600_000;

export async function* askRegistry<T>(
  transport: Pick<HttpsTransport, 'stream'>,
  method: string,
  route: string,
  query: Readonly<Record<string, string | undefined>>,
): AsyncGenerator<T> {
  const given = Object.entries(query).filter((entry): entry is [string, string] => entry[1] !== undefined);
  const path = `${maintenancePath}${route}?${new URLSearchParams(given)}`;
  const response = await transport.stream({ method, path, signal: AbortSignal.timeout(timeoutMs) }).catch(explain);
  let rest = '';
  try {
    for await (const chunk of response.setEncoding('utf8')) {
      const lines = `${rest}${chunk}`.split('\n');
      rest = lines.pop()!;
      for (const line of lines) yield JSON.parse(line) as T;
    }
  } catch (cause) {
    throw new CliError(`the master's response was cut off: ${(cause as Error).message}. Run the command again`, {
      cause,
    });
  }
  if (rest !== '') yield JSON.parse(rest) as T;
}

/**
 * Extracts the registry's message from the transport's error, which quotes the start of a body that is not a Kubernetes
 * Status.
 */
function explain(error: unknown): never {
  const quoted = error instanceof ApiError ? /"message":"((?:[^"\\]|\\["\\])*)/.exec(error.message)?.[1] : undefined;
  if (quoted === undefined) throw error;
  const message = quoted.replaceAll(/\\(.)/g, '$1');
  const isOld = message.startsWith('the registry has no path');
  throw new CliError(isOld ? 'this master is too old for this command: upgrade the cluster' : message, {
    cause: error,
  });
}
