import { expect, test } from 'vitest';
import { planRestoredSettings } from './restored-settings.ts';

const network = { podCidr: '10.128.0.0/16', serviceCidr: '10.96.0.0/16', nodeCidrMaskSize: 24, clusterDomain: 'x' };
const old = { network: { ...network, virtualAddress: '192.0.2.100' } };
const backup = { 'backup.to': 's3://bucket', 'backup.s3.region': 'r', 'backup.keep': 30 };

test('moves the API names into the configuration that init validates, and leaves other settings stored', () => {
  const stored = { ...backup, apiNames: ['api.example'], 'network.virtualAddress': null };
  expect(planRestoredSettings(stored, old, {})).toEqual({
    config: { network, apiNames: ['api.example'] },
    unset: ['apiNames', 'network.virtualAddress'],
  });
});

test('the backup options of init unset the stored backup settings that they replace', () => {
  expect(planRestoredSettings(backup, old, { backupTo: '/b' }).unset).toEqual(['backup.to', 'backup.s3.region']);
  expect(planRestoredSettings(backup, old, { backup: false }).unset).toEqual(Object.keys(backup));
});

test('a cluster restored without its keys unsets the stored backup settings, so that it does not write to the old destination', () => {
  expect(planRestoredSettings(backup, undefined, {})).toEqual({ config: {}, unset: Object.keys(backup) });
});
