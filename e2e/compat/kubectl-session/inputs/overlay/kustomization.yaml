resources: [base]
namePrefix: over-
labels: [{ pairs: { layer: over }, includeSelectors: true }]
configMapGenerator: [{ name: made, literals: [a=b] }]
patches: [{ patch: '[{"op":"add","path":"/data/patched","value":"yes"}]', target: { kind: ConfigMap, name: base } }]
