# Manifests that are checked as they are in Git, and filled in later. Flux's substitution is imitated: see ../project.ts.

- name: Flux fills in a path
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./${STAGE}#password
  files:
    kustomization.yaml: |
      resources: [web.yaml]
  substitute: { STAGE: prod }
  wants: { DB_PASSWORD: prod-s3cret }
  check: warns
  node: works

- name: Flux fills in a default
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    pod.boostport.com/vault-refresh: ${REFRESH:=1m}
  files:
    kustomization.yaml: |
      resources: [web.yaml]
  substitute: {}
  check: warns
  node: works

- name: Flux fills in a template's field
  annotations: |
    pod.boostport.com/vault-templates: config
  files:
    kustomization.yaml: |
      resources: [web.yaml, config.yaml]
    config.yaml: |
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: config }
      data:
        app.conf: 'password={{ with secret "./db" }}{{ .Data.data.${FIELD} }}{{ end }}'
  substitute: { FIELD: password }
  wants: { ./app.conf: password=s3cret }
  check: warns
  node: works

- name: Flux fills in a virtual Secret's name
  container: |
    env:
      - name: DB_PASSWORD
        valueFrom: { secretKeyRef: { name: 'from-vault.${STAGE}', key: password } }
  files:
    kustomization.yaml: |
      resources: [web.yaml]
  substitute: { STAGE: prod }
  wants: { DB_PASSWORD: prod-s3cret }
  check: warns
  node: works

- name: Flux fills in a path that does not exist
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./${STAGE}#password
  files:
    kustomization.yaml: |
      resources: [web.yaml]
  substitute: { STAGE: staging }
  check: warns
  node: VaultSecretFailed .*staging

- name: Flux fills in a label, beside a misspelt field
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./db#pasword
  labels: |
    stage: ${STAGE}
  files:
    kustomization.yaml: |
      resources: [web.yaml]
  substitute: { STAGE: prod }
  check: fails
  node: VaultSecretFailed .*pasword

- name: Flux fills in one line, beside a malformed one
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./${STAGE}#password
      DB_USER: ./db#user
  files:
    kustomization.yaml: |
      resources: [web.yaml]
  substitute: { STAGE: prod }
  check: warns
  node: 'refused: .*has the line'

- name: a shell's variable
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    pod.boostport.com/vault-refresh: $REFRESH
  deploy: |
    sed 's/$REFRESH/1m/' web.yaml | kubectl apply -n shop -f -
  check: warns
  node: works

- name: a pipeline's token
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    pod.boostport.com/vault-on-change: __ON_CHANGE__
  deploy: |
    sed 's/__ON_CHANGE__/rollout/' web.yaml | kubectl apply -n shop -f -
  check: warns
  node: works

- name: Ansible's variable
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./{{ stage }}#password
  deploy: |
    sed 's/{{ stage }}/prod/' web.yaml | kubectl apply -n shop -f -
  wants: { DB_PASSWORD: prod-s3cret }
  check: warns
  node: works

- name: a variable of injection.env
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./$(CLUSTER)#password
  wants: { DB_PASSWORD: prod-s3cret }
  check: warns
  node: works

- name: a variable of injection.env that check is given
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./$(CLUSTER)#password
  input: web.yaml --env CLUSTER=prod
  wants: { DB_PASSWORD: prod-s3cret }
  check: passes
  node: works

- name: a variable that nothing sets
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./$(REGION)#password
  check: warns
  node: VaultSecretFailed .*REGION
