apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: signs.shop.example.com }
spec:
  group: shop.example.com
  scope: Namespaced
  names: { plural: signs, singular: sign, kind: Sign }
  versions:
  - name: v1
    served: true
    storage: true
    schema: { openAPIV3Schema: { type: object, properties: { spec: { type: object, properties: { text: { type: string } } } } } }
