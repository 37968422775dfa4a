/**
 * Strips the data and `managedFields` from most ConfigMaps and Secrets in the leader's caches, because these objects
 * may be large and numerous. Controllers need their identity and owners, but the data of only a few: the root CA,
 * `cluster-info` and tokens. A cluster with a gigabyte of them must not cost its leader a second gigabyte.
 */
import type { ConfigMap, Secret } from '../../api/generated/types/core-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import type { HeadSuffices } from '../../client/types.ts';
import { clusterInfo, isTokenName } from '../bootstrap-tokens/plan.ts';
import { rootCaName } from '../service-account/plan.ts';
import { accountAnnotation } from '../token-secrets/plan.ts';

const configMaps = '/v1/configmaps';
const secrets = '/v1/secrets';

/** For `InformerSet`: whether no controller needs the object's data. */
export const headSuffices: Readonly<Record<string, HeadSuffices>> = {
  [configMaps]: ({ metadata }) => metadata?.name !== rootCaName && metadata?.name !== clusterInfo.name,
  // A Secret without the account annotation cannot hold a ServiceAccount token.
  [secrets]: (secret) => secret.metadata?.annotations?.[accountAnnotation] === undefined && !isTokenName(secret),
};

/** For `InformerSet`: reduces an object to the parts that are cached. */
export const keptParts: Readonly<Record<string, (object: TypedObject) => TypedObject>> = {
  [configMaps]: (object) => (headSuffices[configMaps]!(object) ? withoutData(object) : object),
  [secrets]: (object) => (headSuffices[secrets]!(object) ? withoutData(object) : object),
};

function withoutData(object: ConfigMap | Secret): TypedObject {
  const { data: _data, metadata, ...rest } = object;
  if ('binaryData' in rest) delete rest.binaryData;
  const { managedFields: _managedFields, ...kept } = metadata!;
  return { ...rest, metadata: kept };
}
