/**
 * Finds the nodes on which a pod can have its volumes. A WaitForFirstConsumer claim gets an existing volume, or one
 * provisioned for the chosen node. The pod is bound once all of its claims are.
 */
import { resources } from '../../../api/types.ts';
import { volumeFor } from '../../../api/volume-binding/bind.ts';
import { volumeAnnotations } from '../../../api/volume-binding/facts.ts';
import type { ApiClient } from '../../../client/types.ts';
import { definePlugin, finalRefusal, type Plugin } from '../../framework/plugin.ts';
import type { NodeInfo, PodInfo } from '../../types.ts';
import type { ShapePoint } from '../node-resources/strategies.ts';
import type { KnownVolumes, VolumeView } from './known-volumes.ts';
import { type Choice, chooseOn, type PodClaims, readClaims } from './pod-claims.ts';
import { defaultShape, storageScore } from './score.ts';

export interface VolumeBindingOptions {
  /** If absent, claims are ignored. */
  readonly volumes?: VolumeView | undefined;
  /** Writes the volume bindings. If absent, no volumes are bound. */
  readonly volumeBinder?: { readonly known: KnownVolumes; readonly client: Pick<ApiClient, 'update'> } | undefined;
  /** How long a pod waits for its claims to be bound before it is retried; default 600. */
  readonly bindTimeoutSeconds?: number | undefined;
  /** Maps storage utilization to a score. If absent or empty, the most free storage wins. */
  readonly storageShape?: readonly ShapePoint[] | undefined;
}

export function volumeBinding(options: VolumeBindingOptions): Plugin {
  const { volumes, volumeBinder, bindTimeoutSeconds = 600 } = options;
  const storageShape = options.storageShape?.length ? options.storageShape : defaultShape;
  /** The volumes chosen for each pod that is being bound, by pod key. */
  const choices = new Map<string, Choice | 'gone'>();
  const isConcerned = ({ shape }: PodInfo) => volumes !== undefined && shape.claims.length > 0;
  const forget = ({ key }: PodInfo) => {
    const choice = choices.get(key);
    if (choice && choice !== 'gone') for (const { volume } of choice.given) volumeBinder?.known.settle(volume);
    choices.delete(key);
  };

  return definePlugin<PodClaims, PodClaims>({
    name: 'VolumeBinding',
    preFilter(pod) {
      if (!isConcerned(pod)) return 'skip';
      const claims = readClaims(pod, volumes!);
      return typeof claims === 'string' ? { refusal: finalRefusal(claims) } : { state: claims };
    },
    filter(_pod, node, claims) {
      const choice = chooseOn(node, claims, volumes!);
      return 'reasons' in choice ? choice : undefined;
    },
    preScore(pod) {
      const claims = isConcerned(pod) ? readClaims(pod, volumes!) : '';
      return typeof claims !== 'string' && claims.waiting.length > 0 ? claims : undefined;
    },
    score(_pod, node, claims) {
      const choice = chooseOn(node, claims, volumes!);
      return 'reasons' in choice ? 0 : storageScore(choice, node, volumes!, storageShape);
    },
    reserve(pod, node) {
      if (!isConcerned(pod) || !volumeBinder) return;
      const choice = choiceFor(pod, node);
      if (choice !== 'gone' && choice.given.length + choice.toMake.length === 0) return;
      choices.set(pod.key, choice);
      if (choice !== 'gone') for (const { claim, volume } of choice.given) volumeBinder.known.promise(volume, claim);
    },
    unreserve: forget,
    preBindPreFlight: ({ pod }) => choices.has(pod.key),
    async preBind({ pod, nodeName }) {
      const choice = choices.get(pod.key);
      if (!choice || !volumeBinder) return;
      if (choice === 'gone') throw new Error("the pod's volumes are no longer available on the chosen node");
      const { given, toMake } = choice;
      const { known, client } = volumeBinder;
      const giving = given.map(({ claim, volume }) =>
        client.update(resources.persistentVolumes, volumeFor(claim, volume)),
      );
      const asking = toMake.map((claim) => {
        const annotations = { ...claim.metadata?.annotations, [volumeAnnotations.selectedNode]: nodeName };
        return client.update(resources.persistentVolumeClaims, {
          ...claim,
          metadata: { ...claim.metadata, annotations },
        });
      });
      const [asked] = await Promise.all([Promise.all(asking), Promise.all(giving)]);
      await known.allBound(
        given.map(({ claim }) => claim),
        asked,
        bindTimeoutSeconds * 1_000,
      );
      forget(pod);
    },
    curedBy: ['volume-changed', 'node-changed'],
    mayCure: (event, pod) =>
      event.type !== 'volume-changed' ||
      event.claim === undefined ||
      pod.shape.claims.some(({ name }) => `${pod.namespace}/${name}` === event.claim),
  });

  /**
   * Returns the pod's volumes on the node, or `gone` if they are no longer available, as when another pod of the same
   * batch has taken them.
   */
  function choiceFor(pod: PodInfo, node: NodeInfo): Choice | 'gone' {
    const claims = readClaims(pod, volumes!);
    const choice = typeof claims === 'string' ? undefined : chooseOn(node, claims, volumes!);
    return choice && !('reasons' in choice) ? choice : 'gone';
  }
}
