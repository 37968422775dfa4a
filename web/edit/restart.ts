export const restartable: ReadonlySet<string> = new Set(['deployments.apps', 'statefulsets.apps', 'daemonsets.apps']);

/** The merge patch of `kubectl rollout restart`: a new annotation changes the pod template, which starts a rollout. */
export function restartPatch(nowMs: number): object {
  const annotations = { 'kubectl.kubernetes.io/restartedAt': new Date(nowMs).toISOString() };
  return { spec: { template: { metadata: { annotations } } } };
}
