import { expect, test } from 'vitest';
import { compile } from '../../lib/cel/index.ts';
import { compileDeviceSelector, deviceVariables } from './device.ts';
import { kubernetesEnvironment } from './index.ts';

const variables = deviceVariables('gpu.example.com', {
  name: 'gpu-0',
  attributes: {
    model: { string: 'large' },
    cores: { int: 0 },
    shared: { bool: false },
    firmware: { version: '1.10.0' },
    'bus.example.com/numa': { int: 1 },
  },
  capacity: { memory: { value: '80Gi' } },
});
const evaluate = (expression: string) => compileDeviceSelector(expression).evaluate(variables);

test.each([
  'device.driver == "gpu.example.com"',
  'device.attributes["gpu.example.com"].model == "large"',
  'device.attributes["gpu.example.com"].cores == 0 && !device.attributes["gpu.example.com"].shared',
  'device.attributes["bus.example.com"].numa > 0',
  'device.attributes["gpu.example.com"].firmware.isGreaterThan(semver("1.9.0"))',
  'device.capacity["gpu.example.com"].memory.compareTo(quantity("40Gi")) > 0',
  'cel.bind(gpu, device.attributes["gpu.example.com"], gpu.model == "large" && gpu.cores == 0)',
  '!has(device.attributes["other.example.com"].model) && !("model" in device.attributes["other.example.com"])',
  'device.attributes["other.example.com"].?model.orValue("none") == "none"',
])('%s', (expression) => {
  expect(evaluate(expression)).toBe(true);
});

test('a missing attribute and an unknown device field are errors', () => {
  expect(() => evaluate('device.attributes["other.example.com"].model == "large"')).toThrow('no such key: model');
  expect(() => evaluate('device.name == "gpu-0"')).toThrow("undefined field 'name'");
});

test('cel.bind is undeclared in the general environment, because Kubernetes offers it only to device selectors', () => {
  expect(() => compile('cel.bind(x, 1, x == 1)', kubernetesEnvironment({}))).toThrow('undeclared reference');
});
