/**
 * Holds this replica's admission policies of one kind with their bindings, and matches them to a request by rules,
 * selectors and parameters.
 */
import type { KindRegistry, ResourceDefinition } from '../../../api/definition.ts';
import type { MatchResources, ParamKind, ParamRef } from '../../../api/generated/types/admissionregistration-v1.ts';
import type { KubernetesObject } from '../../../api/types.ts';
import type { Authorizer } from '../../types.ts';
import { equivalents, isNamespaces, namesMatch, ruleMatches } from '../matching/rules.ts';
import { compileSelectors, type Selectors, selected } from '../matching/selectors.ts';
import type { ReadStore } from '../stored-objects.ts';
import type { AdmissionRequest, AdmissionScope } from '../types.ts';
import { ConfigurationError, collectParams } from './params.ts';

export interface PolicyOptions {
  readonly store: ReadStore;
  readonly registry: KindRegistry;
  readonly authorizer: Authorizer;
}

interface PolicySpec {
  readonly matchConstraints?: MatchResources | undefined;
  readonly paramKind?: ParamKind | undefined;
}

interface BindingSpec {
  readonly policyName?: string | undefined;
  readonly matchResources?: MatchResources | undefined;
  readonly paramRef?: ParamRef | undefined;
}

interface Match {
  readonly resources: MatchResources | undefined;
  readonly selectors: Selectors;
}

interface Binding<B> {
  readonly name: string;
  readonly spec: B;
  readonly match: Match;
}

export interface BoundPolicy<P, B, C> {
  readonly name: string;
  readonly spec: P;
  /** Compiled on first use. */
  readonly compiled: C;
  readonly match: Match;
  readonly bindings: readonly Binding<B>[];
}

export class PolicySet<P extends PolicySpec, B extends BindingSpec, C> {
  readonly #all: readonly BoundPolicy<P, B, C>[];
  readonly #found = new WeakMap<ResourceDefinition, Map<string, readonly BoundPolicy<P, B, C>[]>>();

  /** Both lists must be sorted by name, which is the order of evaluation. */
  constructor(policies: readonly KubernetesObject[], bindings: readonly KubernetesObject[], compile: (spec: P) => C) {
    const byPolicy = Map.groupBy(bindings, ({ spec }) => (spec as B | undefined)?.policyName ?? '');
    this.#all = policies.flatMap((policy) => {
      const own = byPolicy.get(nameOf(policy));
      return own ? [bind(policy, own, compile)] : [];
    });
  }

  /**
   * Returns the bound policies whose rules match, ignoring selectors, resource names and exclusions. The result is
   * cached per kind, operation and subresource.
   */
  for(registry: KindRegistry, scope: AdmissionScope): readonly BoundPolicy<P, B, C>[] {
    if (this.#all.length === 0) return this.#all;
    const { definition, operation, subresource = '' } = scope;
    const ofKind = this.#found.get(definition) ?? new Map<string, readonly BoundPolicy<P, B, C>[]>();
    const key = `${operation}/${subresource}`;
    let found = ofKind.get(key);
    if (!found) {
      found = this.#all.filter(({ match }) => versionFor(registry, match.resources, scope) !== undefined);
      this.#found.set(definition, ofKind.set(key, found));
    }
    return found;
  }
}

function nameOf({ metadata }: KubernetesObject): string {
  return metadata?.name ?? '';
}

function bind<P extends PolicySpec, B extends BindingSpec, C>(
  policy: KubernetesObject,
  bindings: readonly KubernetesObject[],
  compile: (spec: P) => C,
): BoundPolicy<P, B, C> {
  const spec = (policy.spec ?? {}) as P;
  let compiled: C | undefined;
  return {
    name: nameOf(policy),
    spec,
    get compiled() {
      compiled ??= compile(spec);
      return compiled;
    },
    match: matchOf(spec.matchConstraints),
    bindings: bindings.map((binding) => {
      const own = (binding.spec ?? {}) as B;
      return { name: nameOf(binding), spec: own, match: matchOf(own.matchResources) };
    }),
  };
}

function matchOf(resources: MatchResources | undefined): Match {
  return { resources, selectors: compileSelectors(resources ?? {}) };
}

/**
 * Returns the API version that the rules match, or undefined. If `name` is given, resource names and exclusions apply
 * too.
 */
function versionFor(
  registry: KindRegistry,
  resources: MatchResources | undefined,
  scope: AdmissionScope,
  name?: string,
): ResourceDefinition | undefined {
  const { definition } = scope;
  if (!resources) return definition;
  const { resourceRules = [], excludeResourceRules = [], matchPolicy } = resources;
  const others = matchPolicy === 'Exact' ? [] : equivalents(registry.definitions, definition);
  const versions = [definition, ...others];
  const find = (rules: typeof resourceRules) => {
    for (const rule of rules) {
      if (name !== undefined && !namesMatch(rule, name)) continue;
      const version = versions.find((one) => ruleMatches(rule, scope, one));
      if (version) return version;
    }
    return undefined;
  };
  if (name !== undefined && find(excludeResourceRules)) return undefined;
  // A binding without rules matches everything that its policy matches.
  return resourceRules.length === 0 ? definition : find(resourceRules);
}

/** A binding that matches a request, and the inputs for evaluating its policy. */
export interface MatchedBinding<B> {
  readonly name: string;
  readonly spec: B;
  /** The API version in which the policy sees objects. */
  readonly as: ResourceDefinition;
  /**
   * The policy is evaluated once per parameter. An error means that the binding is misconfigured or a required
   * parameter is missing.
   */
  readonly params: readonly (KubernetesObject | null)[] | ConfigurationError;
}

/** @throws ApiError NotFound if the namespace's labels are needed and the namespace does not exist */
export function matchBindings<P extends PolicySpec, B extends BindingSpec>(
  { store, registry }: PolicyOptions,
  { match, spec, bindings }: BoundPolicy<P, B, unknown>,
  request: AdmissionRequest,
): MatchedBinding<B>[] {
  const versionOf = ({ resources, selectors }: Match) => {
    const version = versionFor(registry, resources, request, request.name);
    return version && selected(store, selectors, request) ? version : undefined;
  };
  const as = versionOf(match);
  if (!as) return [];
  const namespace = isNamespaces(request.definition) ? request.name : request.namespace;
  return bindings.flatMap((binding) => {
    if (!versionOf(binding.match)) return [];
    const { name, spec: own } = binding;
    const collect = () => collectParams(store, registry, spec.paramKind, own.paramRef, namespace);
    return [{ name, spec: own, as, params: orConfigurationError(collect) }];
  });
}

function orConfigurationError<T>(collect: () => T): T | ConfigurationError {
  try {
    return collect();
  } catch (error) {
    if (error instanceof ConfigurationError) return error;
    throw error;
  }
}
