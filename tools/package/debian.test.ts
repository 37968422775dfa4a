import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { serviceNames, unitName } from '../../src/cli/install/systemd-units.ts';
import { installHostFiles, needrestartFile } from './debian.ts';

/** Evaluates a configuration file as needrestart does, and prints the units that it would still restart. */
const restartedUnits = `
  use strict;
  my ($file, @units) = @ARGV;
  my %nrconf = (override_rc => { qr(^dbus) => 0 });
  eval do { local (@ARGV, $/) = $file; <> };
  die $@ if $@;
  my $overrides = $nrconf{override_rc};
  for my $unit (@units) {
    print "$unit\\n" unless grep { $unit =~ $_ && !$overrides->{$_} } keys %$overrides;
  }`;

test("needrestart leaves out each of Trimast's services, and treats others as before", () => {
  const root = mkdtempSync(join(tmpdir(), 'trimast-host-files-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  installHostFiles(root);
  const units = [...serviceNames.map(unitName), 'dbus.service', 'cron.service'];
  const output = execFileSync('perl', ['-e', restartedUnits, join(root, needrestartFile), ...units]);
  expect(output.toString()).toBe('cron.service\n');
});
