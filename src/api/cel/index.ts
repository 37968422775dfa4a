/** The Kubernetes CEL environment: the language in `src/lib/cel` plus the Kubernetes libraries. */
import type { CelEnvironment, Library } from '../../lib/cel/index.ts';
import { addressLibrary } from './address.ts';
import { authorizerLibrary } from './authorizer.ts';
import { formatLibrary } from './format.ts';
import { quantityLibrary } from './quantity.ts';
import { regexLibrary } from './regex.ts';
import { semverLibrary } from './semver.ts';
import { urlLibrary } from './url.ts';

export {
  type AskAuthorizer,
  type AuthorizerAnswer,
  type AuthorizerQuestion,
  AuthorizerValue,
  authorizerType,
} from './authorizer.ts';

export const kubernetesLibraries: readonly Library[] = [
  regexLibrary,
  urlLibrary,
  quantityLibrary,
  addressLibrary,
  semverLibrary,
  formatLibrary,
  authorizerLibrary,
];

/** The cost limits for one expression and for all expressions of one object. */
export const perExpressionCostLimit = 1_000_000;
export const perObjectCostBudget = 10_000_000;

export function kubernetesEnvironment(
  variables: CelEnvironment['variables'],
  structs?: CelEnvironment['structs'],
): CelEnvironment {
  return { variables, libraries: kubernetesLibraries, structs };
}
