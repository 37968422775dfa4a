/**
 * How one reaches the ports of a pod or a Service from the own machine. What a pod serves is not shown below the dashboard's own address: its scripts would be
 * this page's, with all of its user's rights.
 */
import type { Target } from '../actions/action.ts';
import { CommandLine } from '../parts/command-line.tsx';
import { portsOf } from './ports.ts';

/** Ports below are for administrators. */
const firstFreePort = 1024;

export function PortPage({ kind, object }: Target) {
  const { name, namespace = '' } = object.metadata;
  return (
    <section class="card ports">
      <h2>Ports</h2>
      <p class="muted">Run a command to forward a local port. Forwarding lasts until you stop the command.</p>
      <ul>
        {portsOf(kind.id, object).map(({ port, title }) => {
          const own = port < firstFreePort ? 8000 + port : port;
          const target = kind.id === 'services' ? `service/${name}` : `pod/${name}`;
          return (
            <li key={port}>
              <h3>
                {port} {title && <span class="muted">{title}</span>}
              </h3>
              <CommandLine text={`kubectl port-forward -n ${namespace} ${target} ${own}:${port}`} />
              <a href={`http://localhost:${own}/`} target="_blank" rel="noreferrer">
                Then open localhost:{own}
              </a>
            </li>
          );
        })}
      </ul>
    </section>
  );
}
