/**
 * The Node's `status.declaredFeatures`, sorted as the API requires. The scheduler and the admission of pod resizes rely
 * on this list, so it must name only features that the agent implements.
 */
export const DECLARED_FEATURES: readonly string[] = [
  'ExtendWebSocketsToKubelet',
  'InPlacePodLevelResourcesVerticalScaling',
  'InPlacePodVerticalScalingInitContainers',
  'RestartAllContainersOnContainerExits',
];
