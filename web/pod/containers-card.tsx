/** The containers of a pod with their state and usage, or those of a workload's pod template. */
import type { Target } from '../actions/action.ts';
import { keyOf } from '../api/table.ts';
import { Badge } from '../parts/badge.tsx';
import { formatRoute } from '../route.ts';
import { logs } from '../tabs/logs.ts';
import { cellText } from '../text/now.ts';
import {
  containersIn,
  describeExit,
  describeState,
  type PodContainer,
  resourceRows,
  settingsOf,
} from './containers.ts';
import type { Pod, Resources, Termination } from './types.ts';
import { totalUsage, type Usage } from './usage.ts';
import { useUsage } from './use-usage.ts';

/** Usage of at least this share of the limit is highlighted. */
const nearLimit = 0.9;

export function ContainersCard({ kind, object }: Target) {
  const { name, namespace = '' } = object.metadata;
  const isPod = kind.id === 'pods';
  const { template, jobTemplate } = Object(object.spec);
  const pod: Pod = (isPod ? object : (template ?? jobTemplate?.spec?.template)) ?? {};
  const selection = isPod ? { namespace, fieldSelector: `metadata.name=${name}` } : undefined;
  const usage = useUsage(selection)?.get(keyOf(object.metadata));
  const hasLogs = isPod && logs.isOffered({ kind, object });
  const logsOf = (options: Record<string, string>) =>
    formatRoute({ page: 'object', kind: kind.id, namespace, name, tab: 'logs', options });
  return (
    <section class="card containers">
      <h2>{isPod ? 'Containers' : 'Pod template'}</h2>
      {containersIn(pod).map((container) => (
        <ContainerDetails
          key={container.spec.name}
          container={container}
          isPod={isPod}
          usage={usage?.get(container.spec.name)}
          logsOf={hasLogs ? logsOf : undefined}
        />
      ))}
      {pod.spec?.resources && (
        <section class="container">
          <h3>Pod-level resources</h3>
          <ResourceTable resources={pod.spec.resources} usage={usage && totalUsage(usage)} hasUsage={isPod} />
        </section>
      )}
    </section>
  );
}

interface ContainerProps {
  readonly container: PodContainer;
  readonly isPod: boolean;
  readonly usage: Usage | undefined;
  readonly logsOf: ((options: Record<string, string>) => string) | undefined;
}

function ContainerDetails({ container, isPod, usage, logsOf }: ContainerProps) {
  const { role, spec, status } = container;
  const { name } = spec;
  const state = describeState(container);
  const { running, waiting, terminated } = status?.state ?? {};
  const lastExit = status?.lastState?.terminated;
  const message = waiting?.message ?? terminated?.message;
  const settings = settingsOf(spec);
  return (
    <section class="container" aria-label={`Container ${name}`}>
      <div class="toolbar">
        <h3>
          {name}
          {role !== 'app' && <Badge text={role} />}
        </h3>
        {isPod && <span class={state.tone}>{state.text}</span>}
        <span class="links">
          {logsOf && (running || terminated || lastExit) && <a href={logsOf({ container: name })}>Container logs</a>}
          {logsOf && lastExit && <a href={logsOf({ container: name, previous: 'yes' })}>Previous logs</a>}
        </span>
      </div>
      <div class="cards">
        <dl class="facts">
          <Fact name="Image" text={spec.image} />
          <Fact name="Message" text={message} />
          <Fact name="Started" text={ago(running?.startedAt)} />
          <Fact name="Finished" text={ago(terminated?.finishedAt)} />
          <Fact name="Restarts" text={status && String(status.restartCount ?? 0)} />
          <Fact name="Last exit" text={lastExit && describeLastExit(lastExit)} isBad={Boolean(lastExit?.exitCode)} />
          <Fact name="Termination message" text={lastExit?.message} />
        </dl>
        {role !== 'ephemeral' && <ResourceTable resources={spec.resources} usage={usage} hasUsage={isPod} />}
      </div>
      {settings.length > 0 && (
        <details>
          <summary>{settings.map((setting) => setting.name).join(' · ')}</summary>
          <dl class="facts settings">
            {settings.map((setting) => (
              <div key={setting.name}>
                <dt>{setting.name}</dt>
                <dd>
                  <code>{setting.lines.join('\n')}</code>
                </dd>
              </div>
            ))}
          </dl>
        </details>
      )}
    </section>
  );
}

function Fact({ name, text, isBad = false }: { name: string; text: string | undefined; isBad?: boolean }) {
  if (!text) return null;
  return (
    <div>
      <dt>{name}</dt>
      <dd class={isBad ? 'bad' : ''}>{text}</dd>
    </div>
  );
}

interface ResourceTableProps {
  readonly resources: Resources | undefined;
  readonly usage: Usage | undefined;
  readonly hasUsage: boolean;
}

function ResourceTable({ resources, usage, hasUsage }: ResourceTableProps) {
  const unset = <span class="muted">none</span>;
  return (
    <table class="plain-table">
      <thead>
        <tr>
          <th scope="col">Resource</th>
          {hasUsage && <th scope="col">Usage</th>}
          <th scope="col">Request</th>
          <th scope="col">Limit</th>
        </tr>
      </thead>
      <tbody>
        {resourceRows(resources, usage).map(({ name, usage: used, request, limit, share }) => (
          <tr key={name}>
            <th scope="row">{name}</th>
            {hasUsage && (
              <td class={share !== undefined && share >= nearLimit ? 'bad' : ''}>
                {used ?? <span class="muted">–</span>}
                {share !== undefined && <span class="muted"> ({Math.round(share * 100)}% of limit)</span>}
              </td>
            )}
            <td>{request ?? unset}</td>
            <td>{limit ?? unset}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

const ago = (time: string | undefined) => time && `${cellText({ sinceMs: Date.parse(time) })} ago`;
const describeLastExit = (exit: Termination) => [describeExit(exit), ago(exit.finishedAt)].filter(Boolean).join(', ');
