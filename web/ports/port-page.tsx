/**
 * Shows how to forward the ports of a pod or Service to the user's machine. The dashboard does not proxy them under its
 * own origin, because the pod's scripts would then run with the user's permissions.
 */
import type { Target } from '../actions/action.ts';
import { CommandLine } from '../parts/command-line.tsx';
import { portsOf } from './ports.ts';

/** The lowest local port that can usually be bound without root. */
const firstFreePort = 1024;

export function PortPage({ kind, object }: Target) {
  const { name, namespace = '' } = object.metadata;
  return (
    <section class="card ports">
      <h2>Ports</h2>
      <p class="muted">
        Run one of these commands to forward a port of your machine to the cluster. Forwarding lasts until you stop the
        command.
      </p>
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
