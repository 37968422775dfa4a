import { expect, it } from 'vitest';
import { createKindRegistry } from '../../api/registry.ts';
import { builtInResources } from './built-in-resources.ts';

it.each([false, true])(
  'lists no resource twice, and includes the newer kinds (v1beta1 admission policies: %s)',
  (beta) => {
    const listed = builtInResources(createKindRegistry({ mutatingAdmissionPolicies: beta }).definitions);
    const names = listed.map(({ resource }) => resource);
    expect(names).toEqual([...new Set(names)]);
    expect(names).toEqual(
      expect.arrayContaining([
        'clustertrustbundles',
        'devicetaintrules',
        'events',
        'mutatingadmissionpolicies',
        'mutatingadmissionpolicybindings',
        'podcertificaterequests',
        'storageversionmigrations',
      ]),
    );
    expect(listed.find(({ resource }) => resource === 'horizontalpodautoscalers')?.version).toBe('v2');
  },
);
