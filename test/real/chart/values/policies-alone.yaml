controllers: { enabled: false }
vault: { addr: 'https://vault.vault:8200' }
watchNamespace: '*'
injection: { enabled: true, login: { mount: kubernetes, audience: vault, type: jwt } }
