/** Returns the manifest of a workload whose pods sleep. */
export const workload = (kind: string, name: string, spec: object): string =>
  JSON.stringify({
    apiVersion: 'apps/v1',
    kind,
    metadata: { name },
    spec: {
      selector: { matchLabels: { app: name } },
      template: {
        metadata: { labels: { app: name } },
        spec: {
          terminationGracePeriodSeconds: 0,
          containers: [{ name: 'main', image: 'trimast.local/busybox', command: ['sleep', 'infinity'] }],
        },
      },
      ...spec,
    },
  });
