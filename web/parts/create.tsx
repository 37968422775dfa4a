import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import type { ChangeOptions } from '../api/change.ts';
import { createAll } from '../api/create.ts';
import { kindByName } from '../api/kinds.ts';
import { namespaces } from '../api/namespaces.ts';
import type { KubernetesObject } from '../api/object.ts';
import { createDraftKey, drafts } from '../drafts/drafts.ts';
import { deploymentOf, type NewObject, objectsOf } from '../edit/new-objects.ts';
import { sameValue } from '../edit/values.ts';
import type { Problem } from '../edit/yaml.ts';
import { go, route } from '../route.ts';
import { Choices } from './choices.tsx';
import { DeploymentFields, type Fields } from './deployment-fields.tsx';
import { Question } from './question.tsx';
import { TextEditor } from './text-editor.tsx';
import { useYaml } from './use-yaml.ts';

const ways = [
  { value: 'form', text: 'Deployment', hint: 'from an image' },
  { value: 'yaml', text: 'YAML', hint: 'one or more objects, separated by ---' },
] as const;

interface CreateDraft {
  readonly way: 'form' | 'yaml';
  readonly form: Fields;
  readonly text: string;
  readonly namespace: string;
}

const emptyForm: Fields = { name: '', image: '', replicas: '1', port: '' };

/** The dialog that creates objects from a form or from YAML. Closing it keeps the input as a draft. */
export function Create({ onClose }: { onClose: () => void }) {
  const yaml = useYaml();
  const blank: CreateDraft = {
    way: 'form',
    form: emptyForm,
    text: '',
    namespace: route.value.namespace || firstNamespace(),
  };
  const input = useSignal(drafts().get<CreateDraft>(createDraftKey) ?? blank);
  const { way, form, text, namespace } = input.value;
  const made = useRef({ about: '', places: new Set<number>() });
  const about = JSON.stringify(input.value);
  const { objects, problem } = way === 'form' ? { objects: fromForm(form), problem: undefined } : fromText();

  function edit(changed: Partial<CreateDraft>): void {
    const next = { ...input.value, ...changed };
    input.value = next;
    const isEmpty = next.text.trim() === '' && sameValue(next.form, emptyForm);
    // Keep YAML drafts in memory only, because unfinished YAML may hold secret values before it names its kind.
    drafts().set(createDraftKey, isEmpty ? undefined : next, { isMemoryOnly: next.text !== '' });
  }

  function fromText(): { objects: readonly NewObject[]; problem: Problem | undefined } {
    try {
      const documents = yaml?.readDocuments(text) ?? [];
      return { objects: objectsOf(documents.map(({ value }) => value)), problem: undefined };
    } catch (error) {
      return { objects: [], problem: yaml!.problemOfText(error as Error) };
    }
  }

  async function attempt(options: ChangeOptions) {
    // Remember which objects were created until the input changes, so that a retry skips them.
    if (made.current.about !== about) made.current = { about, places: new Set() };
    return createAll(objects, namespace, made.current.places, options);
  }

  function open(last: KubernetesObject | undefined): void {
    drafts().set(createDraftKey, undefined);
    const first = objects.length === 1 ? last : undefined;
    const { apiVersion, kind: name, metadata } = (first ?? objects[0]!) as NewObject;
    const kind = kindByName(apiVersion, name);
    if (!kind || !metadata.name) return;
    const place = kind.namespaced ? (metadata.namespace ?? namespace) : '';
    go({ page: 'object', kind: kind.id, namespace: place, name: metadata.name });
  }

  return (
    <Question
      title="Create"
      button="Create"
      isWide={way === 'yaml'}
      attempt={objects.length > 0 ? attempt : undefined}
      about={about}
      done={`Created ${objects.map(({ kind, metadata }) => `${kind} ${metadata.name ?? ''}`).join(', ')}.`}
      onDone={open}
      onClose={onClose}
    >
      <Choices
        label="Input method"
        choices={ways}
        chosen={way}
        onChoose={(next) => {
          edit({ way: next });
        }}
      />
      <label>
        Namespace
        <select
          value={namespace}
          onChange={(event) => {
            edit({ namespace: event.currentTarget.value });
          }}
        >
          {namespaces.value.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      {way === 'form' ? (
        <DeploymentFields
          form={form}
          onChange={(next) => {
            edit({ form: next });
          }}
        />
      ) : (
        <TextEditor
          label="YAML"
          minLines={14}
          text={text}
          problems={problem ? [problem] : []}
          onChange={(next) => {
            edit({ text: next });
          }}
        />
      )}
      {drafts().get(createDraftKey) !== undefined && (
        <p class="muted draft-note">
          Your input is kept as a draft if you close this dialog.
          <button type="button" onClick={() => edit({ ...blank, way })}>
            Discard draft
          </button>
        </p>
      )}
    </Question>
  );
}

function firstNamespace(): string {
  return namespaces.value.includes('default') ? 'default' : (namespaces.value[0] ?? '');
}

function fromForm({ name, image, replicas, port }: Fields): NewObject[] {
  if (!name.trim() || !image.trim()) return [];
  return deploymentOf({
    name: name.trim(),
    image: image.trim(),
    replicas: Number(replicas),
    port: port === '' ? undefined : Number(port),
  });
}
