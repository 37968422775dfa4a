apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: lamps.clients.example.com }
spec:
  group: clients.example.com
  scope: Namespaced
  names: { plural: lamps, singular: lamp, kind: Lamp }
  versions:
    - name: v1
      served: true
      storage: true
      subresources: { status: {} }
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: { type: object, required: [colour], properties: { colour: { type: string } } }
            status:
              {
                type: object,
                properties: { shown: { type: string }, observedGeneration: { type: integer, format: int64 } },
              }
