# Written by make generate, from tools/chart/vault-secret-crd.ts.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: vaultsecrets.secret.boostport.com
spec:
  group: secret.boostport.com
  names:
    kind: VaultSecret
    listKind: VaultSecretList
    plural: vaultsecrets
    singular: vaultsecret
    shortNames:
      - vsec
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Reason
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].message
      schema:
        openAPIV3Schema:
          description: Asks the cluster's writer to keep a Secret in this namespace current with Vault. It reads with the same access as the namespace's pods. The Secret remains when this object is deleted. To refresh it at once, give the annotation secret.boostport.com/refresh-at a new value.
          type: object
          required:
            - spec
          x-kubernetes-validations:
            - rule: "!(has(self.spec.name) ? self.spec.name : self.metadata.name).startsWith('from-vault.')"
              message: pods ignore a real Secret whose name begins with from-vault., so choose another name
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              description: The Secret. Set at least one of from, keys, binaryKeys and constants.
              type: object
              anyOf:
                - required:
                    - from
                - required:
                    - keys
                - required:
                    - binaryKeys
                - required:
                    - constants
              properties:
                name:
                  description: Name of the Secret. The default is the VaultSecret's name, or the entry's key.
                  type: string
                  pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                  maxLength: 253
                from:
                  description: A path in Vault, or a list of paths. Each field of those secrets becomes a key of the Secret. In a path such as ./settings, ./ is the namespace's folder.
                  pattern: /|\{\{
                  minItems: 1
                  items:
                    type: string
                    pattern: /|\{\{
                  x-kubernetes-preserve-unknown-fields: true
                  not:
                    maxLength: 0
                    maxItems: 0
                keys:
                  description: Single keys of the Secret. Each value is PATH#FIELD or a template.
                  minProperties: 1
                  additionalProperties:
                    type: string
                    pattern: /|\{\{
                  type: object
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches('^[A-Za-z0-9_.-]{1,253}$'))
                      message: a Secret's key can have up to 253 letters, digits, hyphens, underscores and dots
                binaryKeys:
                  description: Like keys, for values that are base64 in Vault. The Secret gets the bytes.
                  minProperties: 1
                  additionalProperties:
                    type: string
                    pattern: /|\{\{
                  type: object
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches('^[A-Za-z0-9_.-]{1,253}$'))
                      message: a Secret's key can have up to 253 letters, digits, hyphens, underscores and dots
                constants:
                  description: Keys with a fixed text. Put nothing secret here.
                  minProperties: 1
                  additionalProperties:
                    type: string
                  type: object
                  x-kubernetes-validations:
                    - rule: self.all(key, key.matches('^[A-Za-z0-9_.-]{1,253}$'))
                      message: a Secret's key can have up to 253 letters, digits, hyphens, underscores and dots
                type:
                  description: Type of the Secret, such as kubernetes.io/tls. The default is Opaque.
                  type: string
                  minLength: 1
                  x-kubernetes-validations:
                    - rule: "!(self in ['kubernetes.io/service-account-token', 'bootstrap.kubernetes.io/token'])"
                      message: a Secret of this type gives access to the cluster, so the writer may not write it
                labels:
                  description: Labels of the Secret.
                  additionalProperties:
                    type: string
                  type: object
                annotations:
                  description: Annotations of the Secret.
                  additionalProperties:
                    type: string
                  type: object
                valuesLike:
                  description: Formats values that aren't strings as the Vault Secrets Operator does.
                  enum:
                    - vault-secrets-operator
                  type: string
                takeOver:
                  description: What happens to an existing Secret that something else has written. false, the default, leaves it alone. if-equal takes it over only if no value would change. true overwrites it.
                  enum:
                    - false
                    - true
                    - if-equal
                  x-kubernetes-preserve-unknown-fields: true
            status:
              description: Whether the Secret is current. It names paths and fields, but never values.
              type: object
              default:
                observedGeneration: -1
              properties:
                observedGeneration:
                  description: The generation that the writer has last tried, or -1 if it has tried none.
                  type: integer
                  format: int64
                  default: -1
                conditions:
                  description: One condition, of the type Ready.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    type: object
                    required:
                      - type
                      - status
                    properties:
                      type:
                        description: Always Ready.
                        type: string
                      status:
                        description: True if the Secret is current, or else False.
                        type: string
                      reason:
                        description: Synced, or the kind of problem, such as Denied.
                        type: string
                      message:
                        description: What is wrong, and how to fix it.
                        type: string
                      lastTransitionTime:
                        description: When the status last changed.
                        type: string
                        format: date-time
                      observedGeneration:
                        description: The generation that this condition describes.
                        type: integer
                        format: int64
                refreshedAt:
                  description: The value of the annotation secret.boostport.com/refresh-at at the start of the last successful refresh.
                  type: string
                writer:
                  description: The namespace of the writer that has set this status.
                  type: string
