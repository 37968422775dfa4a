import { expect, test } from 'vitest';
import { openerOf } from './open-browser.ts';

test("uses $BROWSER if set, else the desktop's opener, else none", () => {
  expect(openerOf({ BROWSER: ':firefox:w3m', DISPLAY: ':0' }, 'linux')).toBe('firefox');
  expect(openerOf({ WAYLAND_DISPLAY: 'wayland-0' }, 'linux')).toBe('xdg-open');
  expect(openerOf({}, 'linux')).toBeUndefined();
  expect(openerOf({}, 'darwin')).toBe('open');
});
