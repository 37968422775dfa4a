/**
 * The Node's `status.declaredFeatures`, sorted as the API demands. The scheduler and the admission of resizes rely on
 * them, so a name belongs here only when the agent implements the feature.
 */
export const DECLARED_FEATURES: readonly string[] = [
  'ExtendWebSocketsToKubelet',
  'InPlacePodLevelResourcesVerticalScaling',
  'InPlacePodVerticalScalingInitContainers',
  'RestartAllContainersOnContainerExits',
];
