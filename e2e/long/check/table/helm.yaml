# Values for ../chart, which the real Helm installs.

- name: a template through toYaml
  values: |
    podAnnotations:
      pod.boostport.com/vault-env: |
        DB_PASSWORD = {{ with secret "./db" }}{{ .Data.data.password }}{{ end }}
  check: passes
  node: works

- name: the release's namespace through tpl
  values: |
    evaluatedAnnotations:
      pod.boostport.com/vault-env: |
        DB_PASSWORD = secret/apps/{{ .Release.Namespace }}/db#password
  check: passes
  node: works

- name: the release's namespace through toYaml
  values: |
    podAnnotations:
      pod.boostport.com/vault-env: |
        DB_PASSWORD = secret/apps/{{ .Release.Namespace }}/db#password
  check: fails
  node: 'refused: .*has the line'

- name: a wrapped template through tpl
  values: |
    evaluatedAnnotations:
      pod.boostport.com/vault-env: |
        DB_PASSWORD = {{`{{ with secret "./db" }}{{ .Data.data.password }}{{ end }}`}}
  check: passes
  node: works

- name: a wrapped template through toYaml
  values: |
    podAnnotations:
      pod.boostport.com/vault-env: |
        DB_PASSWORD = {{`{{ with secret "./db" }}{{ .Data.data.password }}{{ end }}`}}
  check: fails
  node: 'refused: .*still escaped for Helm'

- name: a value that is not set, through tpl
  values: |
    evaluatedAnnotations:
      pod.boostport.com/vault-env: |
        DB_PASSWORD = ./{{ .Values.stage }}#password
  check: fails
  node: 'refused: .*has the line'

- name: lines as a map
  values: |
    podAnnotations:
      pod.boostport.com/vault-env:
        DB_PASSWORD: ./db#password
  check: fails
  node: 'refused: .*annotations'

- name: a field that YAML takes for a comment
  values: |
    podAnnotations:
      pod.boostport.com/vault-secrets: password = ./db #password
  wants: { ./password: s3cret }
  check: warns
  node: 'wrong: ./password'

- name: the value for the Deployment's annotations
  values: |
    annotations:
      pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  check: fails
  node: 'refused: .*move them'

- name: annotations in a value that the chart lacks
  values: |
    podAnotations:
      pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  check: warns
  node: 'wrong: DB_PASSWORD'

- name: a virtual Secret, also for a hook
  values: |
    existingSecret: from-vault.db
    migrationHook: pre-install
  check: passes
  node: works

- name: a virtual Secret without the chart's key
  values: |
    existingSecret: from-vault.db
    existingSecretKey: postgres-password
  check: fails
  node: VaultSecretFailed .*postgres-password

- name: a virtual Secret in a value that the chart lacks
  values: |
    auth: { existingSecret: from-vault.db }
  check: fails
  node: 'wrong: DB_PASSWORD'

- name: a virtual Secret in envFrom
  values: |
    envFromSecret: from-vault.db
  wants: { password: s3cret }
  check: fails
  node: 'refused: .*envFrom'

- name: a hook that runs before its ConfigMap exists
  values: |
    podAnnotations:
      pod.boostport.com/vault-templates: web-config
    config:
      app.conf: 'password={{ with secret "./db" }}{{ .Data.data.password }}{{ end }}'
    migrationHook: pre-install
  wants: { ./app.conf: password=s3cret }
  check: warns
  node: 'refused: .*pre-install'

- name: a hook whose ConfigMap is an earlier hook
  values: |
    podAnnotations:
      pod.boostport.com/vault-templates: web-config
    config:
      app.conf: 'password={{ with secret "./db" }}{{ .Data.data.password }}{{ end }}'
    configAnnotations: { helm.sh/hook: pre-install, helm.sh/hook-weight: "-1" }
    migrationHook: pre-install
  wants: { ./app.conf: password=s3cret }
  check: passes
  node: works

- name: a hook whose ConfigMap is a later hook
  values: |
    podAnnotations:
      pod.boostport.com/vault-templates: web-config
    config:
      app.conf: 'password={{ with secret "./db" }}{{ .Data.data.password }}{{ end }}'
    configAnnotations: { helm.sh/hook: pre-install, helm.sh/hook-weight: "5" }
    migrationHook: pre-install
  wants: { ./app.conf: password=s3cret }
  check: warns
  node: 'refused: .*pre-install'

- name: a hook that runs after the installation
  values: |
    podAnnotations:
      pod.boostport.com/vault-templates: web-config
    config:
      app.conf: 'password={{ with secret "./db" }}{{ .Data.data.password }}{{ end }}'
    migrationHook: post-install
  wants: { ./app.conf: password=s3cret }
  check: passes
  node: works

- name: a test hook whose secret is missing
  values: |
    podAnnotations:
      pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  files:
    chart/templates/test.yaml: |
      apiVersion: v1
      kind: Pod
      metadata:
        name: smoke-test
        annotations:
          helm.sh/hook: test
          pod.boostport.com/vault-env: TOKEN = ./smoke-test#token
      spec:
        restartPolicy: Never
        containers: [{ name: test, image: {{ .Values.image | quote }} }]
  check: warns
  node: works
