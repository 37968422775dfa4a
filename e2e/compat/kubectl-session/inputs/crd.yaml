apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: lamps.session.example.com }
spec:
  group: session.example.com
  scope: Namespaced
  names: { plural: lamps, singular: lamp, kind: Lamp, shortNames: [lp], categories: [all] }
  versions:
    - name: v1
      served: true
      storage: true
      subresources: { status: {}, scale: { specReplicasPath: .spec.count, statusReplicasPath: .status.count } }
      additionalPrinterColumns:
        - { name: Colour, type: string, jsonPath: .spec.colour }
        - { name: Watts, type: integer, jsonPath: .spec.watts, priority: 1 }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
      selectableFields: [{ jsonPath: .spec.colour }]
      schema:
        openAPIV3Schema:
          description: A lamp that can be lit.
          type: object
          properties:
            spec:
              description: What is wanted of the lamp.
              type: object
              required: [colour]
              properties:
                colour: { type: string, enum: [red, green], description: Of the light. }
                watts: { type: integer, minimum: 1, default: 5 }
                count: { type: integer }
                names: { type: array, items: { type: string }, x-kubernetes-list-type: set }
              x-kubernetes-validations:
                - { rule: "self.colour != 'red' || self.watts < 100", message: red lamps stay below 100 W }
            status: { type: object, properties: { lit: { type: boolean }, count: { type: integer } } }
