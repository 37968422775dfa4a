import type { KubernetesObject } from '../api/object.ts';

export interface Port {
  readonly port: number;
  readonly title: string;
}

interface WithPorts {
  readonly spec?: {
    readonly ports?: readonly { readonly port: number; readonly name?: string; readonly protocol?: string }[];
    readonly containers?: readonly {
      readonly name: string;
      readonly ports?: readonly {
        readonly containerPort: number;
        readonly name?: string;
        readonly protocol?: string;
      }[];
    }[];
  };
}

/** Returns the TCP ports of a Service, or those that a pod's containers declare. */
export function portsOf(kind: string, object: KubernetesObject): readonly Port[] {
  const { ports = [], containers = [] } = (object as unknown as WithPorts).spec ?? {};
  const isTcp = ({ protocol = 'TCP' }: { readonly protocol?: string }) => protocol === 'TCP';
  if (kind === 'services') return ports.filter(isTcp).map(({ port, name = '' }) => ({ port, title: name }));
  if (kind !== 'pods') return [];
  return containers.flatMap((container) =>
    (container.ports ?? []).filter(isTcp).map(({ containerPort, name = container.name }) => ({
      port: containerPort,
      title: name,
    })),
  );
}
