/**
 * Warnings about the data that is lost when an object is deleted, keyed by kind ID. Restoring the object does not bring
 * that data back.
 */
export const dataLoss: Readonly<Record<string, string>> = {
  namespaces:
    'Deleting a namespace deletes all its objects. The data of its PersistentVolumeClaims is deleted too, unless the reclaim policy is Retain.',
  persistentvolumeclaims: 'Deleting a claim deletes the data in its volume, unless the reclaim policy is Retain.',
  persistentvolumes: 'Deleting a PersistentVolume can delete its data, unless the reclaim policy is Retain.',
  'customresourcedefinitions.apiextensions.k8s.io':
    'Deleting a CustomResourceDefinition deletes all custom resources of its kind.',
};
