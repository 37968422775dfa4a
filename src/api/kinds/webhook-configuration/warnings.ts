/**
 * Warnings about rules that name review resources such as `tokenreviews`, whose requests are never sent to a webhook.
 */
import type { MutatingWebhook } from '../../generated/types/admissionregistration-v1.ts';

const excluded = {
  'authentication.k8s.io': ['selfsubjectreviews', 'tokenreviews'],
  'authorization.k8s.io': [
    'localsubjectaccessreviews',
    'selfsubjectaccessreviews',
    'selfsubjectrulesreviews',
    'subjectaccessreviews',
  ],
};

export function excludedResourceWarnings(webhooks: readonly Pick<MutatingWebhook, 'rules'>[] = []): string[] {
  return webhooks.flatMap(({ rules = [] }, webhook) =>
    rules.flatMap(({ apiGroups, resources }, rule) =>
      Object.entries(excluded)
        .filter(([group]) => apiGroups?.includes(group))
        .flatMap(([group, names]) =>
          names.filter((name) => resources?.includes(name)).map((name) => `${name}.${group}`),
        )
        .map(
          (resource) =>
            `webhooks[${webhook}].rules[${rule}]: ${resource} is excluded from admission webhooks; this rule will have no effect`,
        ),
    ),
  );
}
