/** The variables that CEL expressions see for a request. Each is computed only when an expression reads it. */
import { type AuthorizerAnswer, type AuthorizerQuestion, AuthorizerValue } from '../../../api/cel/authorizer.ts';
import type { ResourceDefinition } from '../../../api/definition.ts';
import type { KubernetesObject } from '../../../api/types.ts';
import type { Attributes, Authorizer, Decision, UserInfo } from '../../types.ts';
import type { AdmissionRequest } from '../types.ts';
import { reviewRequest, servedForm } from '../webhooks/review.ts';

import type { View } from './versions.ts';

export interface ExpressionInput {
  readonly request: AdmissionRequest;
  /** The API version in which expressions see the objects. */
  readonly as: ResourceDefinition;
  readonly authorizer: Authorizer;
  /** The request's objects in the version `as`, if the caller converted them in advance. */
  readonly view?: View | undefined;
  /** The policy's parameter object. If it is null or undefined, expressions see null. */
  readonly params?: KubernetesObject | null | undefined;
  /** Returns the request's Namespace. Set only for policies, and only if the object is namespaced. */
  readonly namespaceObject?: (() => KubernetesObject) | undefined;
}

/** Thrown when an authorizer responds asynchronously. The evaluation is repeated once the decision is available. */
class PendingAuthorization extends Error {
  readonly answer: Promise<void>;

  constructor(answer: Promise<void>) {
    super('an authorization check in a CEL expression has not completed');
    this.answer = answer;
  }
}

/** The maximum number of asynchronous authorization checks in one evaluation. */
const maxAuthorizationChecks = 100;

/** Runs `evaluate` with the variables, and reruns it after each asynchronous authorization check. */
export function withVariables<T>(
  input: ExpressionInput,
  evaluate: (variables: Readonly<Record<string, unknown>>) => T,
): T | Promise<T> {
  const answers = new Map<string, AuthorizerAnswer>();
  const variables = variablesOf(input, answers);
  try {
    return evaluate(variables);
  } catch (error) {
    if (!(error instanceof PendingAuthorization)) throw error;
    return again(error, variables, evaluate);
  }
}

async function again<T>(
  first: PendingAuthorization,
  variables: Readonly<Record<string, unknown>>,
  evaluate: (variables: Readonly<Record<string, unknown>>) => T,
): Promise<T> {
  let unanswered = first;
  for (let count = 1; ; count++) {
    await unanswered.answer;
    try {
      return evaluate(variables);
    } catch (error) {
      if (!(error instanceof PendingAuthorization) || count === maxAuthorizationChecks) throw error;
      unanswered = error;
    }
  }
}

/**
 * Whether the error only signals a pending authorization check. Callers must rethrow it, not report it as a failed
 * expression.
 */
export function isUnanswered(error: unknown): boolean {
  return error instanceof PendingAuthorization;
}

function variablesOf(input: ExpressionInput, answers: Map<string, AuthorizerAnswer>): Record<string, unknown> {
  const { request, as, params, namespaceObject, view } = input;
  const ask = (question: AuthorizerQuestion): AuthorizerAnswer => answerTo(input, answers, question);
  const { definition, subresource, namespace, name } = request;
  const lazily: Record<string, () => unknown> = {
    object: () => (view ? view.object : servedForm(request, request.object, as)) ?? null,
    oldObject: () => (view ? view.oldObject : servedForm(request, request.oldObject, as)) ?? null,
    request: () => withoutObjects(request, as),
    namespaceObject: () => namespaceObject?.() ?? null,
    params: () => params ?? null,
    authorizer: () => new AuthorizerValue(ask),
    'authorizer.requestResource': () =>
      new AuthorizerValue(ask, 'kubernetes.authorization.ResourceCheck', {
        group: definition.group,
        resource: definition.resource,
        subresource,
        namespace,
        name,
      }),
  };
  const variables: Record<string, unknown> = {};
  for (const [variable, make] of Object.entries(lazily)) {
    let made: { readonly value: unknown } | undefined;
    Object.defineProperty(variables, variable, {
      enumerable: true,
      get() {
        made ??= { value: make() };
        return made.value;
      },
    });
  }
  return variables;
}

function withoutObjects(request: AdmissionRequest, as: ResourceDefinition): object {
  const review = reviewRequest('v1', '', request, as, { object: undefined, oldObject: undefined }) as {
    request: Record<string, unknown>;
  };
  const { object, oldObject, uid, ...rest } = review.request;
  return rest;
}

function answerTo(
  { request, authorizer }: ExpressionInput,
  answers: Map<string, AuthorizerAnswer>,
  question: AuthorizerQuestion,
): AuthorizerAnswer {
  const key = JSON.stringify(question);
  const known = answers.get(key);
  if (known) return known;
  const note = (decision: Decision) => {
    const reason = decision.allowed ? '' : decision.reason;
    const answer = { allowed: decision.allowed, reason, error: '' };
    answers.set(key, answer);
    return answer;
  };
  const decision = authorizer.authorize(attributesOf(request, question));
  if (!(decision instanceof Promise)) return note(decision);
  const noted = decision.then(note, (error: unknown) => {
    answers.set(key, { allowed: false, reason: '', error: String((error as Error).message) });
  });
  throw new PendingAuthorization(noted.then(() => undefined));
}

function attributesOf(request: AdmissionRequest, question: AuthorizerQuestion): Attributes {
  const { verb, path, serviceAccount } = question;
  const user: UserInfo = serviceAccount ? accountUser(serviceAccount) : request.user;
  if (path !== undefined) return { user, verb, path };
  const { group = '', resource = '', subresource, namespace, name, fieldSelector } = question;
  return {
    user,
    verb,
    resource: { group, version: '*', resource },
    subresource: subresource || undefined,
    namespace: namespace || undefined,
    name: name || undefined,
    fieldSelector: fieldSelector || undefined,
    path: '',
  };
}

function accountUser({ namespace, name }: { readonly namespace: string; readonly name: string }): UserInfo {
  const accounts = 'system:serviceaccounts';
  return {
    name: `system:serviceaccount:${namespace}:${name}`,
    groups: [accounts, `${accounts}:${namespace}`, 'system:authenticated'],
  };
}
