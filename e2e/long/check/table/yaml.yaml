# Where the annotations are, how they are spelt, and what YAML makes of them.

- name: annotations on the Deployment
  metadata: |
    annotations:
      pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  check: fails
  node: 'refused: .*move them'

- name: an annotation among the labels
  labels: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  check: fails
  node: 'refused: .*labels'

- name: annotations in the pod's spec
  spec: |
    annotations:
      pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  check: fails
  node: 'refused: .*unknown field'

- name: annotations beside the pod's metadata
  template: |
    annotations:
      pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  check: fails
  node: 'refused: .*unknown field'

- name: annotations on a container
  container: |
    annotations:
      pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  check: fails
  node: 'refused: .*unknown field'

- name: lines as a map
  annotations: |
    pod.boostport.com/vault-env:
      DB_PASSWORD: ./db#password
  check: fails
  node: 'refused: .*annotations'

- name: lines as a list
  annotations: |
    pod.boostport.com/vault-env:
      - DB_PASSWORD = ./db#password
  check: fails
  node: 'refused: .*annotations'

- name: a boolean without quotes
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    pod.boostport.com/vault-renew: false
  check: warns
  node: 'refused: .*annotations'

- name: a boolean in quotes
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    pod.boostport.com/vault-renew: "false"
  check: passes
  node: works

- name: the same annotation twice
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    pod.boostport.com/vault-env: DB_USER = ./db#user
  check: warns
  node: 'wrong: DB_PASSWORD'

- name: a field that YAML takes for a comment
  annotations: |
    pod.boostport.com/vault-secrets: password = ./db #password
  wants: { ./password: s3cret }
  check: warns
  node: 'wrong: ./password'

- name: a real comment after a whole line
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password # rotated monthly
  check: passes
  node: works

- name: two lines that YAML folds into one
  annotations: |
    pod.boostport.com/vault-env: >
      DB_USER = ./db#user
      DB_PASSWORD = ./db#password
  check: fails
  node: 'refused: .*has the line'

- name: a misspelt annotation
  annotations: |
    pod.boostport.com/vault-envs: DB_PASSWORD = ./db#password
  check: fails
  node: 'refused: .*nearest name'

- name: a misspelt prefix
  annotations: |
    pod.boostport.io/vault-env: DB_PASSWORD = ./db#password
  check: fails
  node: 'refused: .*nearest name'

- name: another tool's annotation with a name like ours
  annotations: |
    example.com/vault-env: production
  wants: {}
  check: passes
  node: works

- name: a team's own annotation under our prefix
  annotations: |
    pod.boostport.com/owner: payments
  wants: {}
  check: passes
  node: works

- name: a container that does not exist
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    pod.boostport.com/vault-containers: app
  check: fails
  node: 'refused: .*no container'

- name: a duration in words
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    pod.boostport.com/vault-refresh: 5 minutes
  check: fails
  node: 'refused: .*vault-refresh'

- name: a quantity with a wrong unit
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    pod.boostport.com/vault-limits-memory: 256MB
  check: fails
  node: 'refused: .*limits-memory'

- name: a leftover variable that replaces the secret
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  container: |
    env: [{ name: DB_PASSWORD, value: changeme }]
  check: fails
  node: 'refused: .*overrides the secret'

- name: a pod in kube-system
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  namespace: kube-system
  check: fails
  node: 'refused: .*another namespace'

- name: a named AppRole that no rule allows
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = secret/apps/shop/db#password
    pod.boostport.com/vault-approle: web
  check: warns
  node: 'refused: .*"web" has no role_id'

- name: the Injector's annotations, with nothing that serves them
  annotations: |
    vault.hashicorp.com/agent-inject: "true"
    vault.hashicorp.com/role: web
    vault.hashicorp.com/secret-volume-path: /etc/app
    vault.hashicorp.com/agent-inject-secret-password: secret/data/apps/shop/db
    vault.hashicorp.com/agent-inject-template-password: |-
      {{ with secret "secret/data/apps/shop/db" }}{{ .Data.data.password }}{{ end }}
  wants: { /etc/app/password: s3cret }
  check: warns
  node: 'wrong: /etc/app/password'
