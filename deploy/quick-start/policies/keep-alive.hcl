# Add these rules to the controller's policy for tokens.keepAlive: docs/explanation/how-it-works.md#token-renewal-and-revocation.
path "auth/token/lookup-accessor" { capabilities = ["update"] }
path "auth/token/renew-accessor" { capabilities = ["update"] }
path "auth/token/revoke-accessor" { capabilities = ["update"] }
