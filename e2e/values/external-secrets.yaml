# What from-external-secrets.test.ts moves. Each ExternalSecret has another shape.

# The secrets in Vault, by the path of their API. `legacy` is KV version 1, and `teams/kv` is version 2.
vault:
  secret/data/apps/shop/settings: { LEVEL: debug, QUOTE: 'it''s "so" <&>', LINES: "one\ntwo\n", TEXT: Zürich ☃, EMPTY: '' }
  secret/data/apps/shop/db: { user: shop, password: 'p@ss/w:rd +$1' }
  secret/data/apps/shop/numbers: { port: 5432, large: 12345678901, ratio: 0.25, enabled: true }
  secret/data/apps/shop/nested: { db: { host: db.shop, port: 5432 }, hosts: [a, b] }
  secret/data/apps/shop/files: { key.json: '{"a": 1}', gradle.properties: a=b }
  secret/data/apps/shop/java: { store: /wAB/g== }
  secret/data/apps/billing/api: { key: k-1, url: 'https://api.example/?a=1&b=2' }
  secret/data/apps/billing/db: { user: billing, password: "  padded\n" }
  secret/data/apps/billing/json: { config: '{"user":"ann","password":"secret"}' }
  secret/data/apps/tools/ci: { token: t-1, user: ci }
  secret/data/apps/tools/encoded: { one: b25l, two: dHdv }
  secret/data/apps/ledger/api: { key: 'a<b', port: 443 }
  secret/data/shared/mail: { user: mailer, password: for-mail }
  secret/data/shared/registry: { user: robot, token: 'r"1' }
  legacy/ftp: { user: ftp, password: for-ftp }
  teams/kv/data/tools/chat: { webhook: 'https://chat.example/1' }

# The test adds Vault's address and a login.
stores:
  - { kind: ClusterSecretStore, name: vault, vault: { path: secret, version: v2 } }
  - { kind: ClusterSecretStore, name: any-mount, vault: { version: v2 } }
  - { kind: ClusterSecretStore, name: legacy, vault: { path: legacy, version: v1 } }
  - { kind: SecretStore, name: team, namespace: tools, vault: { path: teams/kv } }

# The spec of each ExternalSecret, by namespace and name. The default store is `vault`.
externalSecrets:
  shop:
    settings:
      target: { deletionPolicy: Delete }
      dataFrom: [{ extract: { key: apps/shop/settings } }]
    renamed:
      target: { name: db }
      data: [{ secretKey: DB_PASSWORD, remoteRef: { key: apps/shop/db, property: password } }]
    leading-slash:
      dataFrom: [{ extract: { key: /apps/shop/db } }]
    repeated-mount:
      data: [{ secretKey: user, remoteRef: { key: secret/shared/mail, property: user } }]
    mount-and-data:
      data: [{ secretKey: user, remoteRef: { key: secret/data/apps/shop/db, property: user } }]
    numbers:
      dataFrom: [{ extract: { key: apps/shop/numbers } }]
    nested-values:
      dataFrom: [{ extract: { key: apps/shop/nested } }]
    nested-object:
      dataFrom: [{ extract: { key: apps/shop/nested, property: db } }]
    dotted-field:
      data: [{ secretKey: key.json, remoteRef: { key: apps/shop/files, property: key.json } }]
    binary:
      data:
        - secretKey: store.p12
          remoteRef: { key: apps/shop/java, property: store, decodingStrategy: Base64 }
    basic-auth:
      target:
        template:
          type: kubernetes.io/basic-auth
          metadata: { labels: { cnpg.io/reload: 'true' } }
          data: { username: orders, password: '{{ .pass | toString }}' }
      data: [{ secretKey: pass, remoteRef: { key: apps/shop/db, property: password } }]
  billing:
    api:
      data: [{ secretKey: key, remoteRef: { key: apps/billing/api, property: key } }]
    whole-json:
      data: [{ secretKey: all.json, remoteRef: { key: apps/billing/api } }]
    pinned:
      data: [{ secretKey: key, remoteRef: { key: apps/billing/api, property: key, version: '1' } }]
    later-wins:
      dataFrom: [{ extract: { key: apps/billing/db } }, { extract: { key: shared/mail } }]
      data: [{ secretKey: user, remoteRef: { key: apps/billing/api, property: key } }]
    prefixed:
      dataFrom:
        - extract: { key: shared/mail }
          rewrite: [{ regexp: { source: (.*), target: MAIL_$1 } }]
    json-text:
      dataFrom: [{ extract: { key: apps/billing/json, property: config } }]
    url:
      target:
        template:
          data: { url: 'postgresql://{{ .user }}:{{ .password | trim | urlquery }}@db/billing' }
      dataFrom: [{ extract: { key: apps/billing/db } }]
    header:
      target:
        template:
          data: { header: 'Basic {{ printf "%s:%s" (index . "mail.user") .key | b64enc }}' }
      data:
        - { secretKey: mail.user, remoteRef: { key: shared/mail, property: user } }
        - { secretKey: key, remoteRef: { key: apps/billing/api, property: key } }
    merged:
      target:
        template:
          mergePolicy: Merge
          data: { KEY: '{{ .key | upper | quote }}' }
      dataFrom: [{ extract: { key: apps/billing/api } }]
    version-1:
      secretStoreRef: { kind: ClusterSecretStore, name: legacy }
      dataFrom: [{ extract: { key: ftp } }]
  tools:
    registry:
      target:
        template:
          type: kubernetes.io/dockerconfigjson
          data:
            .dockerconfigjson: '{{ dict "auths" (dict "registry.example" (dict "username" .user "password" .token)) | toJson }}'
      dataFrom: [{ extract: { key: shared/registry } }]
    config-file:
      target:
        template:
          data:
            config.yaml: |
              ci:
                user: {{ .user }}
                {{- if eq .user "ci" }}
                token: {{ .token | default "none" }}
                {{- end }}
      dataFrom: [{ extract: { key: apps/tools/ci } }]
    from-config-map:
      target:
        template:
          templateFrom: [{ configMap: { name: templates, items: [{ key: netrc }] } }]
      dataFrom: [{ extract: { key: apps/tools/ci } }]
    only-metadata:
      target:
        template:
          metadata: { labels: { team: tools }, annotations: { note: kept } }
      dataFrom: [{ extract: { key: apps/tools/ci } }]
    already-orphan:
      target: { creationPolicy: Orphan }
      data: [{ secretKey: token, remoteRef: { key: apps/tools/ci, property: token } }]
    own-store:
      secretStoreRef: { name: team }
      dataFrom: [{ extract: { key: tools/chat } }]
    store-without-path:
      secretStoreRef: { kind: ClusterSecretStore, name: any-mount }
      data: [{ secretKey: token, remoteRef: { key: secret/apps/tools/ci, property: token } }]
    two-stores:
      data:
        - { secretKey: token, remoteRef: { key: apps/tools/ci, property: token } }
        - secretKey: ftp
          remoteRef: { key: ftp, property: password }
          sourceRef: { storeRef: { kind: ClusterSecretStore, name: legacy } }

others:
  # It makes the thirtieth ExternalSecret.
  - apiVersion: external-secrets.io/v1
    kind: ClusterExternalSecret
    metadata: { name: mail }
    spec:
      namespaces: [tools]
      externalSecretSpec:
        secretStoreRef: { kind: ClusterSecretStore, name: vault }
        dataFrom: [{ extract: { key: shared/mail } }]
  - apiVersion: v1
    kind: ConfigMap
    metadata: { name: templates, namespace: tools }
    data: { netrc: "login {{ .user }}\npassword {{ .token }}\n" }
  # This one is skipped. Any change to it would generate another password.
  - apiVersion: external-secrets.io/v1
    kind: ExternalSecret
    metadata: { name: cookie, namespace: shop }
    spec:
      dataFrom: [{ sourceRef: { generatorRef: { kind: Password, name: long } } }]
  - apiVersion: generators.external-secrets.io/v1alpha1
    kind: Password
    metadata: { name: long, namespace: shop }
    spec: { length: 32, allowRepeat: true, noUpper: false }
