import { kindById } from '../api/kinds.ts';
import { namespaces, seesAll } from '../api/namespaces.ts';
import { go, listOf, route } from '../route.ts';

/**
 * Switches the namespace. An object's page changes to the list of its kind, or to the list of pods if the kind is
 * cluster-scoped. Other pages stay open.
 */
export function NamespaceChoice() {
  const current = route.value;
  const { namespace } = current;
  const names =
    namespaces.value.includes(namespace) || !namespace ? namespaces.value : [namespace, ...namespaces.value];

  function choose(next: string): void {
    if (current.page === 'object') go(listOf(kindById(current.kind)?.namespaced ? current.kind : 'pods', next));
    else go({ ...current, namespace: next });
  }

  return (
    <label class="namespace">
      <span class="label">Namespace</span>
      <select value={namespace} onChange={(event) => choose(event.currentTarget.value)}>
        {(seesAll.value || names.length === 0) && (
          <option value="" selected={!namespace}>
            All
          </option>
        )}
        {names.map((name) => (
          <option key={name} value={name} selected={name === namespace}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}
