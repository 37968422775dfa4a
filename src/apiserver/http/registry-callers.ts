/**
 * The image registry authenticates its own callers, some of them with registry-specific credentials. These functions
 * let the API server check whether such a caller has been revoked.
 */
import type { HttpRequest } from '../streaming-types.ts';
import type { UserInfo } from '../types.ts';

const waiting = new WeakMap<HttpRequest, (user: UserInfo) => void>();

export function expectRegistryCaller(request: HttpRequest, admit: (user: UserInfo) => void): void {
  waiting.set(request, admit);
}

/** @throws ApiError Unauthorized if the user is revoked */
export function admitRegistryCaller(request: HttpRequest, user: UserInfo): void {
  waiting.get(request)?.(user);
}
