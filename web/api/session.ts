/** The current session, and signing in and out. */
import { signal } from '@preact/signals';
import { call, getJson, isNobody } from './call.ts';

export const sessionPath = '/ui/session';

export interface Session {
  readonly user: string;
  readonly groups: readonly string[];
  /** The namespaces in which this user has a RoleBinding. */
  readonly namespaces: readonly string[];
  /**
   * False if the user is authenticated without a dashboard session, such as by a certificate or through `kubectl
   * proxy`, and so cannot sign out.
   */
  readonly signedIn: boolean;
  /** The time until the session should be renewed. Absent if it is not renewable. */
  readonly renewInMs?: number;
}

/** Undefined if no user is signed in, or the session has not been loaded yet. */
export const session = signal<Session | undefined>(undefined);

/** @throws Failure */
export async function findSession(): Promise<void> {
  learnSession(await getJson<Session>(sessionPath));
}

export function learnSession(found: Session): void {
  session.value = found;
  isNobody.value = false;
}

/** @throws Failure with the reason why the sign-in was rejected */
export async function signIn(by: { readonly token: string } | { readonly code: string }): Promise<void> {
  await call(sessionPath, { method: 'POST', body: by });
}

/** Signs out and reloads the page. `cleanUp` runs once the session has ended, before the reload. */
export async function signOut(cleanUp: () => void): Promise<void> {
  await call(sessionPath, { method: 'DELETE' });
  cleanUp();
  // Reload the page to discard the previous user's data.
  location.assign('/ui/');
}

const code = /^#code=([\w-]+)$/;

export const hasCode = () => code.test(location.hash);

/**
 * Returns the sign-in code of `trimast ui`, and removes it from the URL so that it does not stay in the browser's
 * history.
 */
export function takeCode(): string | undefined {
  const [, found] = code.exec(location.hash) ?? [];
  if (found) history.replaceState(null, '', location.pathname + location.search);
  return found;
}
