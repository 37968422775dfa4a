/**
 * What the loops of a leader keep of objects that may be large and many. Of ConfigMaps and Secrets they need who they are and whom they
 * belong to, but the content of few only (the root CA, tokens), and who wrote which field of none: a cluster with a gigabyte of them must not cost its leader a second one.
 */
import type { ConfigMap, Secret } from '../../api/generated/types/core-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import type { HeadSuffices } from '../../client/types.ts';
import { clusterInfo, isTokenName } from '../bootstrap-tokens/plan.ts';
import { rootCaName } from '../service-account/plan.ts';
import { accountAnnotation } from '../token-secrets/plan.ts';

const configMaps = '/v1/configmaps';
const secrets = '/v1/secrets';

/** For `InformerSet`: of whom the content is needed by nobody. */
export const headSuffices: Readonly<Record<string, HeadSuffices>> = {
  [configMaps]: ({ metadata }) => metadata?.name !== rootCaName && metadata?.name !== clusterInfo.name,
  // Without that annotation none has a ServiceAccount's token.
  [secrets]: (secret) => secret.metadata?.annotations?.[accountAnnotation] === undefined && !isTokenName(secret),
};

/** For `InformerSet`. */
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
