# Kustomizations, which kubectl builds.

- name: a generator adds a hash to the ConfigMap
  annotations: |
    pod.boostport.com/vault-templates: config
  files:
    kustomization.yaml: |
      resources: [web.yaml]
      configMapGenerator: [{ name: config, files: [app.conf] }]
    app.conf: |
      password={{ with secret "./db" }}{{ .Data.data.password }}{{ end }}
  wants: { ./app.conf: "password=s3cret\n" }
  check: warns
  node: VaultSecretFailed .*ConfigMap

- name: a generator without the hash
  annotations: |
    pod.boostport.com/vault-templates: config
  files:
    kustomization.yaml: |
      resources: [web.yaml]
      configMapGenerator: [{ name: config, files: [app.conf] }]
      generatorOptions: { disableNameSuffixHash: true }
    app.conf: |
      password={{ with secret "./db" }}{{ .Data.data.password }}{{ end }}
  wants: { ./app.conf: "password=s3cret\n" }
  check: passes
  node: works

- name: a generator whose name reaches the annotation
  annotations: |
    pod.boostport.com/vault-templates: config
  files:
    kustomization.yaml: |
      resources: [web.yaml]
      configMapGenerator: [{ name: config, files: [app.conf] }]
      configurations: [names.yaml]
    app.conf: |
      password={{ with secret "./db" }}{{ .Data.data.password }}{{ end }}
    names.yaml: |
      nameReference:
        - kind: ConfigMap
          fieldSpecs:
            - kind: Deployment
              path: spec/template/metadata/annotations/pod.boostport.com\/vault-templates
  wants: { ./app.conf: "password=s3cret\n" }
  check: passes
  node: works

- name: a prefix renames the ConfigMap
  annotations: |
    pod.boostport.com/vault-templates: config
  files:
    kustomization.yaml: |
      resources: [web.yaml, config.yaml]
      namePrefix: prod-
    config.yaml: |
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: config }
      data:
        app.conf: 'password={{ with secret "./db" }}{{ .Data.data.password }}{{ end }}'
  wants: { ./app.conf: password=s3cret }
  check: warns
  node: VaultSecretFailed .*ConfigMap

- name: a prefix leaves a virtual Secret alone
  container: |
    env:
      - name: DB_PASSWORD
        valueFrom: { secretKeyRef: { name: from-vault.db, key: password } }
  files:
    kustomization.yaml: |
      resources: [web.yaml]
      namePrefix: prod-
      namespace: shop
  check: passes
  node: works

- name: commonAnnotations, which reach every object
  files:
    kustomization.yaml: |
      resources: [web.yaml, service.yaml]
      commonAnnotations:
        pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    service.yaml: |
      apiVersion: v1
      kind: Service
      metadata: { name: web }
      spec: { selector: { app: web }, ports: [{ port: 80 }] }
  check: passes
  node: works

- name: a patch replaces the lines
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./dev#password
  files:
    kustomization.yaml: |
      resources: [web.yaml]
      patches: [{ path: prod.yaml }]
    prod.yaml: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: web }
      spec:
        template:
          metadata:
            annotations:
              pod.boostport.com/vault-env: DB_PASSWORD = ./prod#password
  wants: { DB_PASSWORD: prod-s3cret }
  check: passes
  node: works

- name: a patch annotates the Deployment
  files:
    kustomization.yaml: |
      resources: [web.yaml]
      patches:
        - target: { kind: Deployment }
          patch: |
            - op: add
              path: /metadata/annotations
              value: { pod.boostport.com/vault-env: DB_PASSWORD = ./db#password }
  check: fails
  node: 'refused: .*move them'

- name: a patch annotates the Deployment, and the pod keeps the base's lines
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  files:
    kustomization.yaml: |
      resources: [web.yaml]
      patches:
        - target: { kind: Deployment }
          patch: |
            - op: add
              path: /metadata/annotations
              value: { pod.boostport.com/vault-env: DB_PASSWORD = ./prod#password }
  wants: { DB_PASSWORD: prod-s3cret }
  check: warns
  node: 'wrong: DB_PASSWORD'

- name: a field that YAML takes for a comment
  annotations: |
    pod.boostport.com/vault-secrets: password = ./db #password
  files:
    kustomization.yaml: |
      resources: [web.yaml]
  wants: { ./password: s3cret }
  check: warns
  node: 'wrong: ./password'
