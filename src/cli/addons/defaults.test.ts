import { expect, it } from 'vitest';
import { chooseAddons } from './defaults.ts';

it('init enables ingress unless the user opts out, its ports are in use, or it restores a cluster', () => {
  expect(chooseAddons(undefined, false, [])).toEqual({ names: ['ingress', 'helm'] });
  expect(chooseAddons(undefined, false, [443])).toEqual({
    names: ['helm'],
    warning: expect.stringMatching(/port 443/),
  });
  expect(chooseAddons(undefined, true, [])).toEqual({ names: [] });
  expect(chooseAddons(['none'], false, [80])).toEqual({ names: [] });
  expect(() => chooseAddons(['ingres'], false, [])).toThrow(/no add-on "ingres"/);
});
