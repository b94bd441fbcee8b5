# Secrets that exist only in Vault, in plain manifests.

- name: a variable
  container: |
    env:
      - name: DB_PASSWORD
        valueFrom: { secretKeyRef: { name: from-vault.db, key: password } }
  check: passes
  node: works

- name: a missing key
  container: |
    env:
      - name: DB_PASSWORD
        valueFrom: { secretKeyRef: { name: from-vault.db, key: passwd } }
  check: fails
  node: VaultSecretFailed .*passwd

- name: an optional secret that is missing
  container: |
    env:
      - name: DB_PASSWORD
        valueFrom: { secretKeyRef: { name: from-vault.beta, key: password, optional: true } }
  wants: { DB_PASSWORD: null }
  check: passes
  node: works

- name: a misspelt prefix
  container: |
    env:
      - name: DB_PASSWORD
        valueFrom: { secretKeyRef: { name: from-valut.db, key: password } }
  check: warns
  node: Failed .*not found

- name: a volume
  spec: |
    volumes: [{ name: db, secret: { secretName: from-vault.db } }]
  container: |
    volumeMounts: [{ name: db, mountPath: /etc/app }]
  wants: { /etc/app/user: web, /etc/app/password: s3cret }
  check: passes
  node: works

- name: a volume with a missing item
  spec: |
    volumes:
      - name: db
        secret: { secretName: from-vault.db, items: [{ key: passwd, path: password }] }
  container: |
    volumeMounts: [{ name: db, mountPath: /etc/app }]
  wants: { /etc/app/password: s3cret }
  check: fails
  node: VaultSecretFailed .*passwd

- name: a subPath that names a missing key
  spec: |
    volumes: [{ name: db, secret: { secretName: from-vault.db } }]
  container: |
    volumeMounts: [{ name: db, subPath: passwd, mountPath: /etc/app/password }]
  wants: { /etc/app/password: s3cret }
  check: warns
  node: 'wrong: /etc/app/password'

- name: a name of its own
  annotations: |
    pod.boostport.com/vault-as-secret: postgres/ = ./db
  container: |
    env:
      - name: DB_PASSWORD
        valueFrom: { secretKeyRef: { name: postgres, key: password } }
  check: passes
  node: works

- name: a key that no line defines
  annotations: |
    pod.boostport.com/vault-as-secret: postgres/user = ./db#user
  container: |
    env:
      - name: DB_PASSWORD
        valueFrom: { secretKeyRef: { name: postgres, key: password } }
  check: fails
  node: VaultSecretFailed .*password
