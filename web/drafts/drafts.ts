/** The signed-in user's drafts in this browser tab. A draft of an object is keyed by the URL of its editor. */
import type { Target } from '../actions/action.ts';
import { session } from '../api/session.ts';
import { formatRoute } from '../route.ts';
import { type DraftStorage, DraftStore } from './draft-store.ts';

export const createDraftKey = 'create';

let current: { readonly user: string; readonly store: DraftStore } | undefined;

export function drafts(): DraftStore {
  const user = session.value?.user ?? '';
  if (current?.user !== user) current = { user, store: new DraftStore(browserStorage(), user) };
  return current.store;
}

export function draftKey({ kind, object }: Target, tab = ''): string {
  const { name, namespace = '' } = object.metadata;
  return formatRoute({ page: 'object', kind: kind.id, namespace, name, ...(tab && { tab }) });
}

/** Makes the browser ask before a reload discards a draft. */
export function guardDrafts(): void {
  addEventListener('beforeunload', (event) => {
    if (current?.store.isAtRisk) event.preventDefault();
  });
}

function browserStorage(): DraftStorage | undefined {
  try {
    return sessionStorage;
  } catch {
    // Storage is unavailable if the browser blocks it, or if a master is rendering the first view.
    return undefined;
  }
}
