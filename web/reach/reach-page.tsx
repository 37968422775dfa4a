/** Shows a Service's endpoints, and traces a connection to it as `trimast net explain` does. */
import { useSignal } from '@preact/signals';
import { getJson } from '../api/call.ts';
import { findByName } from '../api/find.ts';
import { kindById, pathOf } from '../api/kinds.ts';
import { usePolled } from '../parts/use-polled.ts';
import { formatRoute } from '../route.ts';
import type { TabProps } from '../tabs/tab.ts';
import { formatSelector } from '../text/related.ts';
import { describeEndpoints, type Endpoint, type Pod, type Slice } from './endpoints.ts';

const maxPods = 500;
const suggested = 10;

interface Explanation {
  readonly lines: readonly string[];
  readonly reaches: boolean;
}

export function ReachPage({ object }: TabProps) {
  const { name, namespace = '' } = object.metadata;
  const selector = object.spec?.selector as Readonly<Record<string, string>> | undefined;
  const endpoints = usePolled(() => findEndpoints(namespace, name, selector)).value;
  return (
    <>
      {endpoints && <Endpoints endpoints={endpoints} namespace={namespace} />}
      <Question namespace={namespace} name={name} />
    </>
  );
}

async function findEndpoints(
  namespace: string,
  name: string,
  selector: Readonly<Record<string, string>> | undefined,
): Promise<Endpoint[]> {
  const itemsOf = async <T,>(id: string, labelSelector: string): Promise<T[]> => {
    const kind = kindById(id);
    if (!kind) return [];
    const query = new URLSearchParams({ labelSelector, limit: String(maxPods), resourceVersion: '0' });
    return (await getJson<{ items: T[] }>(`${pathOf(kind, namespace)}?${query}`)).items;
  };
  const [slices, pods] = await Promise.all([
    itemsOf<Slice>('endpointslices.discovery.k8s.io', `kubernetes.io/service-name=${name}`),
    selector ? itemsOf<Pod>('pods', formatSelector({ matchLabels: selector })) : [],
  ]);
  return describeEndpoints(slices, pods);
}

function Endpoints({ endpoints, namespace }: { endpoints: readonly Endpoint[]; namespace: string }) {
  const ready = endpoints.filter(({ isReady }) => isReady).length;
  return (
    <section class="card">
      <h2>
        {ready} of {endpoints.length} endpoints {endpoints.length === 1 ? 'is' : 'are'} ready
      </h2>
      {endpoints.length === 0 && (
        <p class="bad">This Service has no endpoints. If it has a selector, no active pod matches it.</p>
      )}
      <ul class="conditions">
        {endpoints.map(({ address, pod, node, isReady, why }) => (
          <li key={`${pod}/${address}`} class={isReady ? 'good' : 'bad'}>
            {pod ? <a href={formatRoute({ page: 'object', kind: 'pods', namespace, name: pod })}>{pod}</a> : address}{' '}
            <span class="muted">{[pod && address, node && `on ${node}`].filter(Boolean).join(' ')}</span>
            {why && <p class="muted">{why}</p>}
          </li>
        ))}
      </ul>
    </section>
  );
}

function Question({ namespace, name }: { namespace: string; name: string }) {
  const from = useSignal('');
  const names = useSignal<readonly string[]>([]);
  const answer = useSignal<Explanation | undefined>(undefined);
  const problem = useSignal('');

  async function suggest(text: string): Promise<void> {
    from.value = text;
    const objects = text ? await findByName(text).catch(() => []) : [];
    if (from.value !== text) return;
    const pods = objects.filter(({ kind }) => kind === 'pods').slice(0, suggested);
    names.value = pods.map((pod) => `${pod.namespace}/${pod.name}`);
  }

  async function ask(event: Event): Promise<void> {
    event.preventDefault();
    const body = { namespace, service: name, from: from.value.trim() };
    try {
      answer.value = await getJson<Explanation>('/ui/reach', { method: 'POST', body });
      problem.value = '';
    } catch (error) {
      answer.value = undefined;
      problem.value = (error as Error).message;
    }
  }

  return (
    <section class="card reach">
      <h2>Trace a connection</h2>
      <form class="toolbar" onSubmit={ask}>
        <label for="reach-from">From pod</label>
        <input
          id="reach-from"
          list="reach-pods"
          autocomplete="off"
          placeholder="Empty for an external client"
          value={from}
          onInput={(event) => suggest(event.currentTarget.value)}
        />
        <datalist id="reach-pods">
          {names.value.map((one) => (
            <option key={one} value={one} />
          ))}
        </datalist>
        <button type="submit">Explain</button>
      </form>
      <div role="status">
        {problem.value && <p class="bad">{problem}</p>}
        {answer.value && <Answer {...answer.value} />}
      </div>
    </section>
  );
}

function Answer({ lines, reaches }: Explanation) {
  return (
    <>
      <p class={reaches ? 'good' : 'bad'}>
        <strong>
          {reaches ? 'The connection reaches the Service.' : 'The connection does not reach the Service.'}
        </strong>
      </p>
      <ol>
        {lines.map((line, index) => (
          <li key={`${index}`} class={line.includes('DROPPED') ? 'bad' : ''}>
            {line}
          </li>
        ))}
      </ol>
    </>
  );
}
