/** Writes. Each can be tried first: the server then judges it with all that it has, and keeps nothing. */
import { call, type Failure } from './call.ts';
import type { KubernetesObject } from './object.ts';
import { reach } from './persist.ts';

export interface Change {
  readonly method: 'POST' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly body?: unknown;
  /** Of the body; plain JSON where it is absent. */
  readonly type?: keyof typeof patchTypes;
}

const patchTypes = {
  /** RFC 7396: what is there takes the place of what was, null removes. */
  merge: 'application/merge-patch+json',
  /** RFC 6902. */
  json: 'application/json-patch+json',
  /** Knows Kubernetes' lists by their keys; not for custom resources. */
  strategic: 'application/strategic-merge-patch+json',
} as const;

export interface Answer {
  readonly object: KubernetesObject;
  /** What the server thinks of it, although it takes it. */
  readonly warnings: readonly string[];
}

export interface ChangeOptions {
  readonly isTrial?: boolean;
  readonly signal?: AbortSignal | undefined;
}

/** A connection that breaks, as when a master dies, is tried again: what had been done by then is not done twice. @throws Failure */
export async function make(change: Change, { isTrial = false, signal }: ChangeOptions = {}): Promise<Answer> {
  const { method, path, type } = change;
  // Kubernetes ignores the query's options for a DELETE that has a body.
  const body = method === 'DELETE' && isTrial ? { ...Object(change.body), dryRun: ['All'] } : change.body;
  // Nobody else has a say in who manages the fields that people change here.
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
/** Of what is to be made: it is there already. */
const conflict = 409;
const nameIn = (body: unknown) => encodeURIComponent(Object(body).metadata?.name ?? '');

/** `299 - "text", 299 - "text"` */
export function readWarnings(header: string): string[] {
  return [...header.matchAll(/\d{3} \S+ "((?:[^"\\]|\\.)*)"/g)].map(([, text = '']) => text.replace(/\\(.)/g, '$1'));
}
