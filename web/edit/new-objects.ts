/** New objects: from the fields of a form, or from the documents of a text. */

export interface NewObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name?: string; readonly generateName?: string; readonly namespace?: string };
}

export interface DeploymentForm {
  readonly name: string;
  readonly image: string;
  readonly replicas: number;
  /** Undefined: nobody connects to it. */
  readonly port: number | undefined;
}

/** With a port there is a Service as well, so that others find it by its name. */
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

/** Lists count as what is in them. @throws Error for what is no object */
export function objectsOf(documents: readonly unknown[]): NewObject[] {
  return documents.flatMap((document) => {
    const { apiVersion, kind, metadata, items } = Object(document);
    if (typeof apiVersion !== 'string' || typeof kind !== 'string')
      throw new Error('An object needs apiVersion and kind.');
    if (kind.endsWith('List') && Array.isArray(items)) return objectsOf(items);
    if (!metadata?.name && !metadata?.generateName) throw new Error(`${kind} needs a name in metadata.name.`);
    return [document as NewObject];
  });
}
