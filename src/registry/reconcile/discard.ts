/**
 * Deletes the unrecorded images and layers on an administrator's request. Layers that an existing pushed image
 * references are kept.
 */
import type { Outcome } from '../../api/image-registry/reports.ts';
import type { Clock } from '../../lib/clock.ts';
import { FileRemover } from './file-remover.ts';
import { lostImages, namedBlobs, unrecordedLayers } from './findings.ts';
import { imageKey } from './manifest-copy.ts';
import type { Survey, SurveyOptions } from './survey.ts';

export async function* discardUnrecorded(
  options: SurveyOptions & { readonly clock: Clock },
  survey: Survey,
  dryRun: boolean,
): AsyncGenerator<Outcome> {
  const copies = survey.disks.flatMap(({ node, earlier }) => [...earlier].map(([id, copy]) => ({ node, id, copy })));
  const copiesByImage = Map.groupBy(copies, ({ copy }) => imageKey(copy.namespace, copy.spec));
  for (const { namespace, spec, tags } of lostImages(survey)) {
    const name = imageKey(namespace, spec);
    if (!dryRun)
      for (const { node, id } of copiesByImage.get(name) ?? []) await options.store.removeManifest?.(node, id);
    yield { name, result: 'deleted', detail: tags.length === 0 ? 'untagged' : `tags: ${tags.join(', ')}` };
  }
  const named = namedBlobs(survey);
  const remover = new FileRemover(options, survey.blobs);
  for (const { digest: name, sizeBytes, nodes } of unrecordedLayers(survey)) {
    if (named.has(name)) {
      yield { name, result: 'kept', detail: 'an image needs it: run "trimast image adopt"' };
      continue;
    }
    const disks = dryRun ? [] : survey.disks.filter(({ node }) => nodes.includes(node.name));
    const removed = await Promise.all(disks.map(({ node }) => remover.remove(node, name)));
    if (removed.includes(false))
      yield { name, result: 'failed', detail: 'it was used within the last minute: try again' };
    else yield { name, result: 'deleted', detail: `${sizeBytes} bytes on ${nodes.join(', ')}` };
  }
}
