/** Builds new objects from a form's fields or from YAML documents. */

export interface NewObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name?: string; readonly generateName?: string; readonly namespace?: string };
}

export interface DeploymentForm {
  readonly name: string;
  readonly image: string;
  readonly replicas: number;
  /** Undefined if the Deployment accepts no connections. */
  readonly port: number | undefined;
}

/** Returns the Deployment and, if it has a port, a Service that makes it reachable by name. */
export function deploymentOf({ name, image, replicas, port }: DeploymentForm): NewObject[] {
  const labels = { app: name };
  const ports = port === undefined ? {} : { ports: [{ containerPort: port }] };
  const deployment = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, labels },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name, image, ...ports }] } },
    },
  };
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, labels },
    spec: { selector: labels, ports: [{ port }] },
  };
  return port === undefined ? [deployment] : [deployment, service];
}

/**
 * Returns the documents' objects, with lists flattened.
 *
 * @throws Error if a document lacks its apiVersion, kind or name
 */
export function objectsOf(documents: readonly unknown[]): NewObject[] {
  return documents.flatMap((document) => {
    const { apiVersion, kind, metadata, items } = Object(document);
    if (typeof apiVersion !== 'string' || typeof kind !== 'string')
      throw new Error('An object needs apiVersion and kind.');
    if (kind.endsWith('List') && Array.isArray(items)) return objectsOf(items);
    if (!metadata?.name && !metadata?.generateName) throw new Error(`The ${kind} needs a name in metadata.name.`);
    return [document as NewObject];
  });
}
