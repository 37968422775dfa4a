export interface Fields {
  readonly name: string;
  readonly image: string;
  readonly replicas: string;
  readonly port: string;
}

const fields = [
  { id: 'name', label: 'Name', attributes: { required: true, autofocus: true, placeholder: 'web' } },
  { id: 'image', label: 'Image', attributes: { required: true, placeholder: 'nginx:1.29' } },
  { id: 'replicas', label: 'Replicas', attributes: { required: true, type: 'number', min: 0 } },
  { id: 'port', label: 'Port (optional)', attributes: { type: 'number', min: 1, max: 65_535 } },
] as const;

export function DeploymentFields({ form, onChange }: { form: Fields; onChange: (next: Fields) => void }) {
  return (
    <>
      {fields.map(({ id, label, attributes }) => (
        <label key={id}>
          {label}
          <input
            type="text"
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            {...attributes}
            value={form[id]}
            onInput={(event) => onChange({ ...form, [id]: event.currentTarget.value })}
          />
        </label>
      ))}
      {form.port && form.name && <p class="muted">This also creates a ClusterIP Service named {form.name}.</p>}
    </>
  );
}
