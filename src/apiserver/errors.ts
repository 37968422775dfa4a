/** The errors of the generic request path. They use Kubernetes' wording, because clients and users match on it. */
import { ApiError, qualifiedResource } from '../api/status.ts';
import type { GroupVersionResource } from '../api/types.ts';

type Named = Pick<GroupVersionResource, 'group' | 'resource'>;

function details(resource: Named, name: string) {
  return {
    ...(name !== '' && { name }),
    ...(resource.group !== '' && { group: resource.group }),
    kind: resource.resource,
  };
}

export function notFound(resource: Named, name: string): ApiError {
  return new ApiError('NotFound', `${qualifiedResource(resource)} "${name}" not found`, details(resource, name));
}

/** The path names no resource that is served. */
export function resourceNotServed(): ApiError {
  return new ApiError('NotFound', 'the server could not find the requested resource', {});
}

/**
 * The group version is not served. Over HTTP this is a plain-text 404, from which clients build an error that names
 * their request.
 */
export class GroupNotServedError extends ApiError {
  constructor() {
    super('NotFound', 'the server could not find the requested resource', {});
  }
}

export function alreadyExists(resource: Named, name: string): ApiError {
  return new ApiError(
    'AlreadyExists',
    `${qualifiedResource(resource)} "${name}" already exists`,
    details(resource, name),
  );
}

export function conflict(resource: Named, name: string, why: string): ApiError {
  const message = `Operation cannot be fulfilled on ${qualifiedResource(resource)} "${name}": ${why}`;
  return new ApiError('Conflict', message, details(resource, name));
}

export function objectModified(resource: Named, name: string): ApiError {
  return conflict(
    resource,
    name,
    'the object has been modified; please apply your changes to the latest version and try again',
  );
}

export function methodNotAllowed(resource: Named, action: string): ApiError {
  return new ApiError(
    'MethodNotAllowed',
    `${action} is not supported on resources of kind "${qualifiedResource(resource)}"`,
    details(resource, ''),
  );
}

/** A MethodNotAllowed error with a custom message. */
export function methodNotAllowedBecause(why: string): ApiError {
  return new ApiError('MethodNotAllowed', why);
}

/** `reason` explains the denial. It need not name the object, because the message starts with the resource and name. */
export function forbidden(
  resource: Named,
  name: string,
  reason: string,
  cause?: { reason: string; message: string; field: string },
): ApiError {
  const subject = name === '' ? qualifiedResource(resource) : `${qualifiedResource(resource)} "${name}"`;
  return new ApiError('Forbidden', `${subject} is forbidden: ${reason}`, {
    ...details(resource, name),
    ...(cause && { causes: [cause] }),
  });
}

/** The requested resourceVersion is ahead of every revision that this replica knows. */
export function resourceVersionTooLarge(wanted: number, current: number): ApiError {
  return new ApiError('Timeout', `Too large resource version: ${wanted}, current: ${current}`, {
    retryAfterSeconds: 1,
    causes: [{ reason: 'ResourceVersionTooLarge', message: 'Too large resource version' }],
  });
}
