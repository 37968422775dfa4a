/** The command palette (Ctrl+K). It searches pages, kinds, namespaces, objects, unsaved drafts and actions. */
import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { maySeeControlPlane } from '../api/control-plane.ts';
import type { FoundObject } from '../api/find.ts';
import { kindById, kinds } from '../api/kinds.ts';
import { namespaces } from '../api/namespaces.ts';
import { mayList } from '../api/rights.ts';
import { createDraftKey, drafts } from '../drafts/drafts.ts';
import { go, listOf, parseRoute, type Route, route } from '../route.ts';
import { plural } from '../text/kind-names.ts';
import { offeredActions } from './action-bar.tsx';
import { mayCreate, openCreate } from './create-button.tsx';
import { useFoundObjects } from './use-found-objects.ts';

const id = 'palette';
const optionId = 'palette-';
const maxShown = 12;

export function openPalette(): void {
  (document.getElementById(id) as HTMLDialogElement | null)?.showModal();
}

interface Target {
  readonly title: string;
  readonly hint: string;
  /** The text that the search matches against. */
  readonly words: string;
  readonly choose: () => void;
}

const aboutMasters = {
  title: 'Masters and nodes',
  hint: '',
  words: 'masters and nodes cluster leader elections certificates backups',
};

function targets(): Target[] {
  const { namespace } = route.value;
  const offered = kinds.value.filter((kind) => mayList(kind, namespace));
  const to = (next: Route) => () => go(next);
  return [
    ...offeredActions.value.map(({ title, open }) => ({
      title,
      hint: route.value.page === 'object' ? route.value.name : '',
      words: title.toLowerCase(),
      choose: open,
    })),
    ...(mayCreate() ? [{ title: 'Create', hint: 'from a form or YAML', words: 'create new', choose: openCreate }] : []),
    ...drafts().keys.flatMap(draftTarget),
    { title: 'Overview', hint: '', words: 'overview', choose: to({ page: 'overview', namespace }) },
    ...(maySeeControlPlane() ? [{ ...aboutMasters, choose: to({ page: 'cluster', namespace }) }] : []),
    ...offered.map(({ id, kind, group, shortNames }) => ({
      title: plural(kind),
      hint: group,
      words: [plural(kind), kind, ...shortNames].join(' ').toLowerCase(),
      choose: to(listOf(id, namespace)),
    })),
    ...namespaces.value.map((name) => ({
      title: name,
      hint: 'namespace',
      words: name,
      choose: to(listOf('pods', name)),
    })),
  ];
}

function draftTarget(key: string): Target[] {
  const place = key === createDraftKey ? undefined : parseRoute(key);
  if (place?.page !== 'object') return [];
  const { kind, namespace, name, tab } = place;
  const hint = `unsaved ${tab ? 'YAML ' : ''}draft, ${objectTarget({ kind, namespace, name }).hint}`;
  return [{ title: name, hint, words: `unsaved drafts ${name}`, choose: () => go(place) }];
}

function objectTarget({ kind, namespace, name }: FoundObject): Target {
  const hint = [kindById(kind)?.kind ?? kind, namespace && `in ${namespace}`].filter(Boolean).join(' ');
  return { title: name, hint, words: name, choose: () => go({ page: 'object', kind, namespace, name }) };
}

/** Returns up to `maxShown` matching targets. Those with a word that starts with the text come first. */
function match(all: readonly Target[], text: string): Target[] {
  const rank = ({ words }: Target) => (words.split(' ').some((word) => word.startsWith(text)) ? 0 : 1);
  const found = all.filter(({ words }) => words.includes(text));
  return found.sort((a, b) => rank(a) - rank(b)).slice(0, maxShown);
}

export function Palette() {
  const text = useSignal('');
  const chosen = useSignal(0);
  const dialog = useRef<HTMLDialogElement>(null);
  const wanted = text.value.trim().toLowerCase();
  const objects = useFoundObjects(wanted)
    // Omit namespaces, because `targets()` already returns them.
    .value.filter(({ kind }) => kind !== 'namespaces')
    .map(objectTarget);
  const found = [...match(targets(), wanted), ...objects];

  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      // Ignore the case, because with Caps Lock the key is an uppercase K.
      if (event.key.toLowerCase() !== 'k' || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      openPalette();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);

  useEffect(() => {
    document.getElementById(`${optionId}${chosen.value}`)?.scrollIntoView({ block: 'nearest' });
  }, [chosen.value]);

  function choose(target: Target | undefined): void {
    if (!target) return;
    dialog.current?.close();
    target.choose();
  }

  function onKeyDown(event: KeyboardEvent): void {
    const step = event.key === 'ArrowDown' ? 1 : event.key === 'ArrowUp' ? -1 : 0;
    if (step !== 0) chosen.value = (chosen.value + step + found.length) % Math.max(1, found.length);
    else if (event.key === 'Enter') choose(found[chosen.value]);
    else return;
    event.preventDefault();
  }

  return (
    <dialog
      id={id}
      ref={dialog}
      aria-label="Go to"
      onClose={() => {
        text.value = '';
        chosen.value = 0;
      }}
    >
      <input
        type="text"
        role="combobox"
        aria-label="Kind, namespace, action or name"
        aria-expanded="true"
        aria-controls="palette-list"
        aria-activedescendant={found.length > 0 ? `${optionId}${chosen}` : undefined}
        autocomplete="off"
        placeholder="Kind, namespace, action or name"
        value={text}
        onInput={(event) => {
          text.value = event.currentTarget.value;
          chosen.value = 0;
        }}
        onKeyDown={onKeyDown}
      />
      <div id="palette-list" role="listbox" aria-label="Results">
        {found.map((target, index) => (
          <div
            key={`${target.hint}/${target.title}`}
            id={`${optionId}${index}`}
            role="option"
            tabIndex={-1}
            aria-selected={index === chosen.value}
            onMouseDown={() => choose(target)}
          >
            {target.title} <span class="muted">{target.hint}</span>
          </div>
        ))}
      </div>
      {found.length === 0 && <p class="empty">No matches.</p>}
    </dialog>
  );
}
