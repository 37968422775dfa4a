/**
 * A valid source for every volume type. Each references every Secret, ConfigMap or claim that its type can reference.
 */

type Source = Record<string, unknown>;

/**
 * Returns the sources that both pods and PersistentVolumes support. In a PersistentVolume, `secretRef` includes a
 * namespace.
 */
function sharedSources(name: string, secretRef: object): Record<string, Source> {
  return {
    awsElasticBlockStore: { volumeID: 'v' },
    azureDisk: { diskName: 'd', diskURI: 'https://example.com/d.vhd' },
    azureFile: { secretName: name, shareName: 's' },
    cephfs: { monitors: ['192.0.2.1:6789'], secretRef },
    cinder: { volumeID: 'v', secretRef },
    fc: { wwids: ['w'] },
    flexVolume: { driver: 'example/d', secretRef },
    flocker: { datasetName: 'd' },
    gcePersistentDisk: { pdName: 'd' },
    glusterfs: { endpoints: name, path: 'p' },
    hostPath: { path: '/tmp' },
    iscsi: { targetPortal: '192.0.2.1:3260', iqn: 'iqn.2001-04.com.example:disk', lun: 0, secretRef },
    nfs: { server: '192.0.2.1', path: '/p' },
    photonPersistentDisk: { pdID: 'd' },
    portworxVolume: { volumeID: 'v' },
    quobyte: { registry: '192.0.2.1:7861', volume: 'v' },
    rbd: { monitors: ['192.0.2.1:6789'], image: 'i', secretRef },
    scaleIO: { gateway: 'https://example.com', system: 's', volumeName: 'v', secretRef },
    storageos: { volumeName: 'v', secretRef },
    vsphereVolume: { volumePath: 'p' },
  };
}

/**
 * Returns the pod volume sources, keyed by `TYPE` or `TYPE-VARIANT`. Where a source references an object, that object
 * is called `name`.
 */
export function podSources(name: string): Record<string, Source> {
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const projected = (source: object) => ({ sources: [source] });
  return {
    ...sharedSources(name, { name }),
    configMap: { name },
    csi: { driver: 'example.com', nodePublishSecretRef: { name } },
    'csi-plain': { driver: 'example.com' },
    downwardAPI: {},
    emptyDir: {},
    ephemeral: { volumeClaimTemplate: { spec: claim } },
    gitRepo: { repository: 'https://example.com/r' },
    image: { reference: 'example.com/i:1' },
    persistentVolumeClaim: { claimName: name },
    'projected-configMap': projected({ configMap: { name } }),
    'projected-secret': projected({ secret: { name } }),
    'projected-downwardAPI': projected({ downwardAPI: {} }),
    'projected-serviceAccountToken': projected({ serviceAccountToken: { path: 't', audience: name } }),
    'projected-clusterTrustBundle': projected({ clusterTrustBundle: { name, path: 'b' } }),
    'projected-podCertificate': projected({
      podCertificate: { signerName: 'example.com/s', keyType: 'ED25519', credentialBundlePath: 'b' },
    }),
    secret: { secretName: name },
  };
}

export function persistentSources(name: string): Record<string, Source> {
  const secretRef = { namespace: 'default', name };
  const steps = ['controllerPublish', 'controllerExpand', 'nodeStage', 'nodePublish', 'nodeExpand'];
  const csi = (step: string) => ({ driver: 'example.com', volumeHandle: name, [`${step}SecretRef`]: secretRef });
  return {
    ...sharedSources(name, secretRef),
    ...Object.fromEntries(steps.map((step) => [`csi-${step}`, csi(step)])),
    local: { path: '/mnt' },
  };
}

export function typeOf(variant: string): string {
  return variant.split('-')[0]!;
}
