import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { persist } from '../api/persist.ts';

type YamlTools = typeof import('../edit/yaml.ts');
const tools = signal<YamlTools | undefined>(undefined);

/** Loads the YAML module on demand. Returns undefined until it is loaded. */
export function useYaml(): YamlTools | undefined {
  useEffect(() => {
    if (tools.value) return;
    void persist(() => import('../edit/yaml.ts')).then((loaded) => {
      tools.value = loaded;
    });
  }, []);
  return tools.value;
}
