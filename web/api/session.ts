/** Who is signed in, and how one signs in and out. */
import { signal } from '@preact/signals';
import { call, getJson, isNobody } from './call.ts';

export const sessionPath = '/ui/session';

export interface Session {
  readonly user: string;
  readonly groups: readonly string[];
  /** Where somebody has given this user a role. */
  readonly namespaces: readonly string[];
  /** False: known by a certificate, or through `kubectl proxy`; there is nothing to sign out of. */
  readonly signedIn: boolean;
  /** Absent: it cannot be renewed. */
  readonly renewInMs?: number;
}

/** Undefined: nobody, or not known yet. */
export const session = signal<Session | undefined>(undefined);

/** @throws Failure */
export async function findSession(): Promise<void> {
  learnSession(await getJson<Session>(sessionPath));
}

export function learnSession(found: Session): void {
  session.value = found;
  isNobody.value = false;
}

/** @throws Failure with the reason */
export async function signIn(by: { readonly token: string } | { readonly code: string }): Promise<void> {
  await call(sessionPath, { method: 'POST', body: by });
}

/** `cleanUp` runs once the session has ended, before the page reloads. */
export async function signOut(cleanUp: () => void): Promise<void> {
  await call(sessionPath, { method: 'DELETE' });
  cleanUp();
  // What was shown belongs to who has left.
  location.assign('/ui/');
}

const code = /^#code=([\w-]+)$/;

export const hasCode = () => code.test(location.hash);

/** Takes the code of `trimast ui` out of the address, so that it stays in no history. */
export function takeCode(): string | undefined {
  const [, found] = code.exec(location.hash) ?? [];
  if (found) history.replaceState(null, '', location.pathname + location.search);
  return found;
}
