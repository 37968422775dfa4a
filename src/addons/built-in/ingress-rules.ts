/** Traefik's RBAC rules. */
import type { PolicyRule } from '../../api/generated/types/rbac-v1.ts';

const read = (group: string, resources: string[]): PolicyRule => ({
  apiGroups: [group],
  resources,
  verbs: ['get', 'list', 'watch'],
});

const writeStatus = (group: string, resources: string[]): PolicyRule => ({
  apiGroups: [group],
  resources: resources.map((resource) => `${resource}/status`),
  verbs: ['update'],
});

const gatewayGroup = 'gateway.networking.k8s.io';
const gatewayResources = ['gatewayclasses', 'gateways', 'httproutes', 'grpcroutes', 'tlsroutes', 'backendtlspolicies'];

export const traefikRules: readonly PolicyRule[] = [
  read('', ['configmaps', 'namespaces', 'nodes', 'secrets', 'services']),
  read('discovery.k8s.io', ['endpointslices']),
  read('networking.k8s.io', ['ingressclasses', 'ingresses']),
  writeStatus('networking.k8s.io', ['ingresses']),
  read('traefik.io', ['*']),
  read(gatewayGroup, [...gatewayResources, 'referencegrants']),
  writeStatus(gatewayGroup, gatewayResources),
];
