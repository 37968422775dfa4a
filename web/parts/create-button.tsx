import { signal } from '@preact/signals';
import { kinds } from '../api/kinds.ts';
import { may } from '../api/rights.ts';
import { createDraftKey, drafts } from '../drafts/drafts.ts';
import { route } from '../route.ts';
import { Badge } from './badge.tsx';
import { Lazy } from './lazy.tsx';

const isOpen = signal(false);
const load = async () => (await import('./create.tsx')).Create;

export const mayCreate = () => kinds.value.some((kind) => may('create', kind, { namespace: route.value.namespace }));

export function openCreate(): void {
  isOpen.value = true;
}

export function CreateButton() {
  const close = () => {
    isOpen.value = false;
  };
  return (
    <>
      {mayCreate() && (
        <button type="button" class="create" onClick={openCreate}>
          Create
          {drafts().get(createDraftKey) !== undefined && <Badge text="draft" />}
        </button>
      )}
      {isOpen.value && <Lazy load={load} props={{ onClose: close }} />}
    </>
  );
}
