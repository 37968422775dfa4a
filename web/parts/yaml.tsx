/** An object's YAML, editable if the user may patch it, next to its read-only status. */
import { useSignal } from '@preact/signals';
import { Failure } from '../api/call.ts';
import { isOlder, type KubernetesObject } from '../api/object.ts';
import { may } from '../api/rights.ts';
import { draftKey, drafts } from '../drafts/drafts.ts';
import { withoutStringData } from '../edit/entry-drafts.ts';
import { editable, type OwnChange } from '../edit/own-change.ts';
import { isRecord, sameValue } from '../edit/values.ts';
import type { Problem } from '../edit/yaml.ts';
import type { TabProps } from '../tabs/tab.ts';
import { EditConfirmation } from './edit-confirmation.tsx';
import { TextEditor } from './text-editor.tsx';
import { useYaml } from './use-yaml.ts';

interface YamlDraft {
  /** The object at the first edit. */
  readonly base: KubernetesObject;
  readonly text: string;
}

/** The YAML tab. A Secret's YAML is shown only after the user clicks a button. */
export function Yaml(props: TabProps) {
  const isRevealed = useSignal(props.kind.id !== 'secrets');
  if (!isRevealed.value) {
    return (
      <section class="card">
        <button type="button" onClick={() => (isRevealed.value = true)}>
          Show YAML with secret values
        </button>
      </section>
    );
  }
  return (
    <div class="yaml-panes">
      <Editor {...props} />
      <Status status={props.object.status} />
    </div>
  );
}

function Editor({ kind, object }: TabProps) {
  const yaml = useYaml();
  const saved = useSignal<KubernetesObject | undefined>(undefined);
  const problems = useSignal<readonly Problem[]>([]);
  const change = useSignal<OwnChange | undefined>(undefined);
  if (!yaml) return null;

  const isSecret = kind.id === 'secrets';
  const key = draftKey({ kind, object }, 'yaml');
  const draft = drafts().get<YamlDraft>(key);
  // Use the response to the last save if it is newer, because it can arrive before the watch event.
  const latest = editable(saved.value && isOlder(object, saved.value) ? saved.value : object);
  const base = draft?.base ?? latest;
  const original = yaml.writeYaml(base);
  const text = draft?.text ?? original;
  const isEditable = may('patch', kind, object.metadata);

  function edit(next: string): void {
    drafts().set(key, next === original ? undefined : { base, text: next }, { isMemoryOnly: isSecret });
  }

  function discard(): void {
    drafts().set(key, undefined);
    problems.value = [];
  }

  function save(): void {
    problems.value = [];
    try {
      const [document, ...others] = yaml!.readDocuments(text);
      const mine = document?.value;
      if (!isRecord(mine) || others.length > 0) throw new Error('The editor must contain exactly one object.');
      change.value = { base, mine: isSecret ? withoutStringData(mine) : mine };
    } catch (error) {
      problems.value = [yaml!.problemOfText(error as Error)];
    }
  }

  function refuse(reason: Error): void {
    const [document] = yaml!.readDocuments(text);
    const causes = reason instanceof Failure ? reason.causes.filter(({ field }) => field) : [];
    problems.value = causes.map((cause) => yaml!.problemOfField(text, document!, cause));
  }

  return (
    <section class="card yaml">
      <div class="toolbar">
        <h2>Manifest</h2>
        <p class="busy" role="status">
          {draft &&
            (sameValue(base, latest) ? 'Unsaved draft' : 'Unsaved draft. The object has changed on the server.')}
        </p>
        <div class="buttons">
          <button type="button" onClick={() => navigator.clipboard.writeText(text)}>
            Copy
          </button>
          {draft && (
            <button type="button" onClick={discard}>
              Discard
            </button>
          )}
          {isEditable && (
            <button type="button" class="primary" disabled={!draft} onClick={save}>
              Save
            </button>
          )}
        </div>
      </div>
      <TextEditor label="YAML" text={text} problems={problems.value} onChange={isEditable ? edit : undefined} />
      {change.value && (
        <EditConfirmation
          kind={kind}
          object={object}
          title={`Save ${object.metadata.name}`}
          button="Save"
          change={change.value}
          done={`Saved ${object.metadata.name}.`}
          onDone={(result) => {
            saved.value = result;
            discard();
          }}
          onRefused={refuse}
          onClose={() => (change.value = undefined)}
        />
      )}
    </section>
  );
}

function Status({ status }: { status: KubernetesObject['status'] }) {
  const yaml = useYaml();
  if (!yaml || Object.keys(status ?? {}).length === 0) return null;
  const text = yaml.writeYaml({ status });
  return (
    <section class="card yaml">
      <div class="toolbar">
        <h2>Status</h2>
        <p class="muted">Read-only</p>
        <div class="buttons">
          <button type="button" aria-label="Copy status" onClick={() => navigator.clipboard.writeText(text)}>
            Copy
          </button>
        </div>
      </div>
      <TextEditor label="Status" text={text} problems={[]} onChange={undefined} />
    </section>
  );
}
