# What the lines and templates say, in plain manifests.

- name: a full path, with and without data/
  annotations: |
    pod.boostport.com/vault-env: |
      DB_USER = secret/data/apps/shop/db#user
      DB_PASSWORD = secret/apps/shop/db#password
  wants: { DB_USER: web, DB_PASSWORD: s3cret }
  check: passes
  node: works

- name: several names, and a line that is a comment
  annotations: |
    pod.boostport.com/vault-env: |
      # for the newsletter
      SMTP_USER, SMTP_PASSWORD = ./mail/smtp
  kind: StatefulSet
  wants: { SMTP_USER: mailer, SMTP_PASSWORD: stamp }
  check: passes
  node: works

- name: a number, a nested value, an empty one and an optional one
  annotations: |
    pod.boostport.com/vault-env: |
      PORT = ./db#port
      HOST = ./odd#/nested/hosts/1
      EMPTY = ./odd#empty
      BETA [optional] = ./beta#key
  kind: Job
  wants: { PORT: '5432', HOST: b, EMPTY: '', BETA: null }
  check: passes
  node: works

- name: files in a folder of their own
  annotations: |
    pod.boostport.com/vault-folder: /etc/app
    pod.boostport.com/vault-secrets: |
      db/ = ./db
      greeting [base64] = ./odd#encoded
  kind: DaemonSet
  wants: { /etc/app/db/password: s3cret, /etc/app/greeting: hello }
  check: passes
  node: works

- name: a variable that the container builds from a secret
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
    pod.boostport.com/vault-on-change: rollout
  container: |
    env: [{ name: DSN, value: 'web:$(DB_PASSWORD)@db' }]
  wants: { DSN: 'web:s3cret@db' }
  check: passes
  node: works

- name: the pod's namespace in a path
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = secret/apps/$(POD_NAMESPACE)/db#password
  check: passes
  node: works

- name: the pod's namespace in a shell's spelling
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = secret/apps/${POD_NAMESPACE}/db#password
  check: warns
  node: VaultSecretFailed .*POD_NAMESPACE

- name: a template that needs Vault's address
  annotations: |
    pod.boostport.com/vault-env: |
      SCHEME = {{ mustEnv "VAULT_ADDR" | split ":" | first }}
  wants: { SCHEME: https }
  check: passes
  node: works

- name: a secret that contains <no value>
  annotations: |
    pod.boostport.com/vault-secrets: |
      motto = ./odd#sentence
  wants: { ./motto: Go prints <no value> here }
  check: passes
  node: works

- name: a missing secret
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./database#password
  check: fails
  node: VaultSecretFailed .*database

- name: a misspelt field
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./db#pasword
  check: fails
  node: VaultSecretFailed .*pasword

- name: a version that does not exist
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./db?version=7#password
  check: fails
  node: VaultSecretFailed .*version

- name: a variable without a field
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./db
  check: fails
  node: 'refused: .*listed by name'

- name: a colon in place of the equals sign
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD: ./db#password
  check: fails
  node: 'refused: .*write NAME = PATH'

- name: an apostrophe in a variable
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./odd#apostrophe
  check: fails
  node: VaultSecretFailed .*quote

- name: a template for KV version 1
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = {{ with secret "./db" }}{{ .Data.password }}{{ end }}
  check: fails
  node: VaultSecretFailed .*password

- name: one of Helm's functions in a template
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = {{ with secret "./db" }}{{ .Data.data.password | b64enc }}{{ end }}
  check: fails
  node: VaultSecretFailed .*b64enc

- name: a comment after a template
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = {{ with secret "./db" }}{{ .Data.data.password }}{{ end }} # rotated monthly
  check: warns
  node: 'wrong: DB_PASSWORD'

- name: a comment after a path
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = ./db#password # rotated monthly
  check: fails
  node: 'refused: .*has the line'

- name: an absolute name for a file
  annotations: |
    pod.boostport.com/vault-secrets: |
      /etc/app/password = ./db#password
  wants: { /etc/app/password: s3cret }
  check: fails
  node: 'refused: .*has the line'

- name: a misspelt engine, which a developer can't tell from a hidden one
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = secrets/apps/shop/db#password
  check: warns
  node: VaultSecretFailed .*secrets/apps

- name: a path without its engine
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = apps/shop/db#password
  check: warns
  node: VaultSecretFailed .*apps/

- name: another team's secret, with no grant
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = secret/apps/billing/db#password
  check: warns
  node: VaultSecretFailed .*billing

- name: a shared secret that only the pod may read
  namespace: default
  annotations: |
    pod.boostport.com/vault-env: |
      DB_PASSWORD = secret/shared/db#password
  check: warns
  node: works

- name: a template in a ConfigMap
  annotations: |
    pod.boostport.com/vault-templates: config
  files:
    config.yaml: |
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: config }
      data:
        app.conf: 'password={{ with secret "./db" }}{{ .Data.data.password }}{{ end }}'
  wants: { ./app.conf: password=s3cret }
  check: passes
  node: works

- name: a template without its end
  annotations: |
    pod.boostport.com/vault-templates: config
  files:
    config.yaml: |
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: config }
      data:
        app.conf: 'password={{ with secret "./db" }}{{ .Data.data.password }}'
  wants: { ./app.conf: password=s3cret }
  check: fails
  node: VaultSecretFailed .*app.conf

- name: a ConfigMap that only the cluster has
  annotations: |
    pod.boostport.com/vault-templates: config
  files:
    config.yaml: |
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: config }
      data:
        app.conf: 'password={{ with secret "./db" }}{{ .Data.data.password }}{{ end }}'
  input: web.yaml
  wants: { ./app.conf: password=s3cret }
  check: warns
  node: works

- name: a ConfigMap that exists nowhere
  annotations: |
    pod.boostport.com/vault-templates: config
  wants: { ./app.conf: password=s3cret }
  check: warns
  node: VaultSecretFailed .*ConfigMap

- name: a subPath that names a delivered file
  annotations: |
    pod.boostport.com/vault-secrets: |
      password = ./db#password
  spec: |
    volumes: [{ name: kubernetes-vault, emptyDir: { medium: Memory } }]
  container: |
    volumeMounts: [{ name: kubernetes-vault, subPath: password, mountPath: /etc/app/password }]
  wants: { /etc/app/password: s3cret }
  check: passes
  node: works

- name: a subPath that names no delivered file
  annotations: |
    pod.boostport.com/vault-secrets: |
      password = ./db#password
  spec: |
    volumes: [{ name: kubernetes-vault, emptyDir: { medium: Memory } }]
  container: |
    volumeMounts: [{ name: kubernetes-vault, subPath: password.txt, mountPath: /etc/app/password }]
  wants: { /etc/app/password: s3cret }
  check: warns
  node: 'wrong: /etc/app/password'
