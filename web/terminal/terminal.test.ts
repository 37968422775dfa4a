import { expect, test } from 'vitest';
import { portsOf } from '../ports/ports.ts';
import { endText } from './end-text.ts';
import { isMissing } from './open-shell.ts';
import { readStatus } from './remote-process.ts';
import { splitPath } from './transfer.ts';

const failure = (message: string) => readStatus({ status: 'Failure', reason: 'InternalError', message });
const exited = (code: number) => {
  const details = { causes: [{ reason: 'ExitCode', message: String(code) }] };
  return readStatus({ status: 'Failure', reason: 'NonZeroExitCode', message: 'non-zero', details }, 'tar: none');
};

test('a command that exited is distinguished from one that never started', () => {
  expect(readStatus({ status: 'Success' })).toMatchObject({ exitCode: 0, message: '' });
  expect(exited(2)).toMatchObject({ exitCode: 2, message: 'tar: none' });
  expect(isMissing(failure('exec: "bash": executable file not found in $PATH'))).toBe(true);
  expect(isMissing(failure('container is not running'))).toBe(false);
  expect(isMissing({ ...exited(1), message: 'no such file or directory' })).toBe(false);
});

test('endText explains a normal exit, an exit code, a lost connection and a failed start', () => {
  expect(endText(exited(0))).toBe('The shell exited.');
  expect(endText(exited(3))).toContain('exit code 3');
  expect(endText({ exitCode: undefined, message: '', isCutOff: true })).toContain('connection was lost');
  expect(endText(failure('it is not running'))).toContain('it is not running');
});

test('splitPath separates the directory from the name', () => {
  const split = (path: string) => Object.values(splitPath(path));
  expect(['/var/log/', 'a.txt', '/', '/etc', ' ../-x/y '].map(split)).toEqual([
    ['/var/', 'log'],
    ['./', 'a.txt'],
    ['/', ''],
    ['/', 'etc'],
    ['../-x/', 'y'],
  ]);
});

test('portsOf returns only TCP ports', () => {
  const metadata = { name: 'x' };
  const ports = [
    { port: 80, name: 'web' },
    { port: 53, protocol: 'UDP' },
  ];
  expect(portsOf('services', { metadata, spec: { ports } } as never)).toEqual([{ port: 80, title: 'web' }]);
  const containers = [{ name: 'main', ports: [{ containerPort: 8080 }] }, { name: 'other' }];
  expect(portsOf('pods', { metadata, spec: { containers } } as never)).toEqual([{ port: 8080, title: 'main' }]);
  expect(portsOf('nodes', { metadata })).toEqual([]);
});
