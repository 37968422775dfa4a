/** Sends writes. Each can first be sent as a dry run, which the server validates fully but does not store. */
import { call, type Failure } from './call.ts';
import type { KubernetesObject } from './object.ts';
import { reach } from './persist.ts';

export interface Change {
  readonly method: 'POST' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly body?: unknown;
  /** The patch type of the body. If absent, the body is plain JSON. */
  readonly type?: keyof typeof patchTypes;
}

const patchTypes = {
  /** RFC 7396: fields in the patch replace existing ones, and null removes a field. */
  merge: 'application/merge-patch+json',
  /** RFC 6902. */
  json: 'application/json-patch+json',
  /** Merges lists by their keys. Custom resources do not support it. */
  strategic: 'application/strategic-merge-patch+json',
} as const;

export interface Answer {
  readonly object: KubernetesObject;
  /** The warnings that the server returned for an accepted write. */
  readonly warnings: readonly string[];
}

export interface ChangeOptions {
  readonly isTrial?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Sends the change, and retries if the connection breaks, as when a master dies. On a retry, a 409 for a POST or a 404
 * for a DELETE is taken to mean that an earlier attempt succeeded.
 *
 * @throws Failure
 */
export async function make(change: Change, { isTrial = false, signal }: ChangeOptions = {}): Promise<Answer> {
  const { method, path, type } = change;
  // Put `dryRun` in the body too, because Kubernetes ignores the query's options for a DELETE that has a body.
  const body = method === 'DELETE' && isTrial ? { ...Object(change.body), dryRun: ['All'] } : change.body;
  // All changes from the dashboard use the same field manager.
  const query = new URLSearchParams({ fieldManager: 'trimast-ui', ...(isTrial && { dryRun: 'All' }) });
  let tries = 0;
  const send = () => {
    tries++;
    return call(`${path}?${query}`, {
      method,
      ...(body !== undefined && { body }),
      ...(type && { type: patchTypes[type] }),
      ...(signal && { signal }),
    });
  };
  const response = await reach(send, signal).catch((error: Failure) => {
    if (tries > 1 && method === 'POST' && error.status === conflict) return call(`${path}/${nameIn(body)}`);
    if (tries > 1 && method === 'DELETE' && error.status === notFound) return Response.json({});
    throw error;
  });
  return { object: await response.json(), warnings: readWarnings(response.headers.get('warning') ?? '') };
}

const notFound = 404;
/** The status for creating an object that already exists. */
const conflict = 409;
const nameIn = (body: unknown) => encodeURIComponent(Object(body).metadata?.name ?? '');

/** Parses a Warning header of the form `299 - "text", 299 - "text"`. */
export function readWarnings(header: string): string[] {
  return [...header.matchAll(/\d{3} \S+ "((?:[^"\\]|\\.)*)"/g)].map(([, text = '']) => text.replace(/\\(.)/g, '$1'));
}
