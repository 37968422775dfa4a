import { expect, it } from 'vitest';
import { chooseAddons } from './defaults.ts';

it('init enables ingress unless the user opts out, an ingress port is in use, or a cluster is restored; an unknown add-on is rejected', () => {
  expect(chooseAddons(undefined, false, [])).toEqual({ names: ['ingress', 'helm'] });
  expect(chooseAddons(undefined, false, [443])).toEqual({
    names: ['helm'],
    warning: expect.stringMatching(/port 443/),
  });
  expect(chooseAddons(undefined, true, [])).toEqual({ names: [] });
  expect(chooseAddons(['none'], false, [80])).toEqual({ names: [] });
  expect(() => chooseAddons(['ingres'], false, [])).toThrow(/no add-on "ingres"/);
});
