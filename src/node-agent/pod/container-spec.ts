/** Builds the runtime's configuration for one container. Pure, apart from using a hash function. */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import type { Container, SeccompProfile as SeccompProfileField } from '../../api/generated/types/core-v1.ts';
import {
  type ContainerSecurity,
  type ContainerSpec,
  type Device,
  type Mount,
  runtimeLabels,
  type SeccompProfile,
} from '../runtime/runtime.ts';
import { stopTermsFor } from '../shutdown/stop-terms.ts';
import { expandReferences } from './env.ts';
import { type NodePolicy, resourcesOnNode, securityOnNode } from './node-policy.ts';
import type { ContainerKind } from './plan.ts';
import { containerResources } from './qos.ts';
import { hasOnlyOwnGroups, supplementalGroups } from './sandbox-spec.ts';
import { annotationKeys, isSidecar, type WantedPod } from './types.ts';
import { checkHostAccess } from './unsafe-fields.ts';

export interface ContainerContext {
  readonly attempt: number;
  readonly streak: number;
  readonly round?: number | undefined;
  readonly policy?: NodePolicy | undefined;
  readonly kind: ContainerKind;
  /** The container whose PID namespace this one joins. If unset, it does not join another container's. */
  readonly targetId?: string | undefined;
  readonly image: { readonly id: string; readonly user?: number; readonly username?: string };
  readonly env: readonly { readonly name: string; readonly value: string }[];
  readonly mounts: readonly Mount[];
  readonly devices?: readonly Device[];
  readonly cdiDevices?: readonly string[];
  /** The annotations from device plugins. */
  readonly annotations?: Readonly<Record<string, string>>;
  readonly nodeMemoryBytes: number;
  /** The directory in which `localhostProfile` is looked up. */
  readonly seccompDir: string;
  /** Whether the kernel has AppArmor. If not, admission has already rejected pods that request it. */
  readonly hasAppArmor: boolean;
}

/**
 * A container with `runAsNonRoot` would run as root, or its user cannot be verified. Reported as
 * CreateContainerConfigError.
 */
export class RunAsNonRootError extends Error {
  override readonly name = 'RunAsNonRootError';
}

/**
 * Hashes the container's name and image. A changed hash means that the container must be restarted to match its spec.
 */
export function containerHash(container: Container): string {
  return createHash('sha256').update(`${container.name}\0${container.image}`).digest('hex').slice(0, 16);
}

/** Returns the path of a container's log, relative to the pod's log directory. */
export function containerLogPath(name: string, attempt: number): string {
  return `${name}/${attempt}.log`;
}

/**
 * Returns the runtime's configuration for the container.
 *
 * @throws RunAsNonRootError, or Error if the container requests host access that the API refuses
 */
export function containerSpec(pod: WantedPod, container: Container, context: ContainerContext): ContainerSpec {
  checkHostAccess(pod, container);
  const { namespace, name, uid } = pod.metadata;
  const known = new Map(context.env.map((entry) => [entry.name, entry.value]));
  const expand = (text: string) => expandReferences(text, known);
  return {
    name: container.name,
    attempt: context.attempt,
    image: container.image ?? '',
    imageId: context.image.id,
    command: (container.command ?? []).map(expand),
    args: (container.args ?? []).map(expand),
    workingDir: container.workingDir ?? '',
    env: context.env,
    mounts: context.mounts,
    ...(context.devices?.length && { devices: context.devices }),
    ...(context.cdiDevices?.length && { cdiDevices: context.cdiDevices }),
    labels: {
      [runtimeLabels.podName]: name,
      [runtimeLabels.podNamespace]: namespace,
      [runtimeLabels.podUid]: uid,
      [runtimeLabels.containerName]: container.name,
    },
    annotations: {
      ...context.annotations,
      [annotationKeys.restartCount]: String(context.attempt),
      [annotationKeys.hash]: containerHash(container),
      [annotationKeys.terminationMessagePath]: terminationMessagePath(container),
      [annotationKeys.backOffStreak]: String(context.streak),
      ...(context.round && { [annotationKeys.round]: String(context.round) }),
      [annotationKeys.kind]: isSidecar(container) ? 'sidecar' : context.kind,
      [annotationKeys.stopTerms]: JSON.stringify(stopTermsFor(pod, container)),
    },
    ...(context.targetId !== undefined && { targetId: context.targetId }),
    logPath: containerLogPath(container.name, context.attempt),
    stdin: container.stdin === true,
    stdinOnce: container.stdinOnce === true,
    tty: container.tty === true,
    resources: resourcesOnNode(
      containerResources(pod, container, context.nodeMemoryBytes),
      pod,
      container,
      context.policy,
    ),
    ...(container.lifecycle?.stopSignal && { stopSignal: container.lifecycle.stopSignal }),
    security: {
      ...securityOnNode(
        containerSecurity(pod, container, context.image, context.seccompDir),
        pod,
        container,
        context.policy,
      ),
      ...(context.hasAppArmor && appArmor(pod, container)),
    },
  };
}

export function terminationMessagePath(container: Container): string {
  return container.terminationMessagePath || '/dev/termination-log';
}

function containerSecurity(
  pod: WantedPod,
  container: Container,
  image: { readonly user?: number; readonly username?: string },
  seccompDir: string,
): ContainerSecurity {
  const podSecurity = pod.spec.securityContext ?? {};
  const own = container.securityContext ?? {};
  const user = own.runAsUser ?? podSecurity.runAsUser;
  const group = own.runAsGroup ?? podSecurity.runAsGroup;
  if (own.runAsNonRoot ?? podSecurity.runAsNonRoot) checkNonRoot(container.name, user, image);
  // CRI accepts a group only together with a user.
  const username = user === undefined && group !== undefined ? image.username : undefined;
  const effectiveUser = user ?? (group !== undefined && username === undefined ? (image.user ?? 0) : undefined);
  return {
    privileged: own.privileged === true,
    readOnlyRootFilesystem: own.readOnlyRootFilesystem === true,
    noNewPrivileges: own.allowPrivilegeEscalation === false,
    addCapabilities: own.capabilities?.add ?? [],
    dropCapabilities: own.capabilities?.drop ?? [],
    ...(effectiveUser !== undefined && { runAsUser: effectiveUser }),
    ...(username !== undefined && { runAsUsername: username }),
    ...(group !== undefined && { runAsGroup: group }),
    supplementalGroups: supplementalGroups(pod),
    hasOnlyOwnGroups: hasOnlyOwnGroups(pod),
    seccomp: seccompProfile(own.seccompProfile ?? podSecurity.seccompProfile, seccompDir),
    unmaskedProc: own.procMount === 'Unmasked',
  };
}

function appArmor(pod: WantedPod, container: Container): Pick<ContainerSecurity, 'appArmor'> {
  const profile = container.securityContext?.appArmorProfile ?? pod.spec.securityContext?.appArmorProfile;
  switch (profile?.type) {
    case 'RuntimeDefault':
    case 'Unconfined':
      return { appArmor: { type: profile.type } };
    case 'Localhost':
      return { appArmor: { type: 'Localhost', name: profile.localhostProfile ?? '' } };
    default:
      return {};
  }
}

function seccompProfile(profile: SeccompProfileField | undefined, seccompDir: string): SeccompProfile {
  if (profile?.type === 'Unconfined') return { type: 'Unconfined' };
  if (profile?.type !== 'Localhost') return { type: 'RuntimeDefault' };
  return { type: 'Localhost', path: join(seccompDir, profile.localhostProfile ?? '') };
}

function checkNonRoot(name: string, user: number | undefined, image: { user?: number; username?: string }): void {
  if (user !== undefined) {
    if (user === 0) throw new RunAsNonRootError(`container's runAsUser breaks non-root policy (container "${name}")`);
    return;
  }
  if (image.username !== undefined) {
    throw new RunAsNonRootError(
      `container has runAsNonRoot and image has non-numeric user (${image.username}), cannot verify user is non-root (container "${name}")`,
    );
  }
  if (!image.user)
    throw new RunAsNonRootError(`container has runAsNonRoot and image will run as root (container "${name}")`);
}
