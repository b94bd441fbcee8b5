/** What `kubernetes-vault-init --help` prints. */
export const USAGE = `kubernetes-vault-init: waits for the controller's push, exchanges it at Vault, writes the credential

Usage: kubernetes-vault-init            run; the environment says how
       kubernetes-vault-init check      print the files and the policy for VAULT_SECRETS, without Vault
       kubernetes-vault-init version    print the version
       kubernetes-vault-init --help     print this

Environment:
  VAULT_ROLE_ID        the AppRole's role_id (required)
  CREDENTIALS_PATH     directory for the credential files (/var/run/secrets/boostport.com)
  CREDENTIALS_MODE     their mode, octal (0444)
  TOKEN_FILE           also write the bare token to this file
  KEEP_RENEWING        true: as a native sidecar, renew the token until the pod ends, revoke it then (false)
  RETRIEVE_TOKEN       false: stop after the unwrap, write vault-secret-id (true)
  UNWRAP_SECRET        false: write vault-wrapped-secret-id as it came; needs RETRIEVE_TOKEN=false (true)
  TIMEOUT              how long to wait for a credential, such as 1m30s (5m)
  LOG_LEVEL            debug, info, warn or error (debug)
  LISTEN_ADDRESS       IP address to listen on (all, IPv4 and IPv6)
  LISTEN_PORT          port to listen on (50000)
  VAULT_CLIENT_CERT    file of a PEM certificate for a Vault that requires client certificates (none)
  VAULT_CLIENT_KEY     file of its PEM key
  HTTPS_PROXY          proxy on the way to Vault, with HTTP_PROXY and NO_PROXY as for other programs (none)
  VAULT_PROXY_ADDR     proxy for Vault that overrides those three (none)
Secrets as files:
  VAULT_SECRETS        a line for each file, such as db.json = database/creds/shop
  TEMPLATES_PATH       directory of templates, each for a file of its name
  TEMPLATE_DELIMITERS  what begins and ends an action of a template ({{ }})
  WRITE_TOKEN          true: write vault-token, too (only without secrets)
  SECRETS_REFRESH      KEEP_RENEWING: how often secrets without a lease are read again (5m)
  NOTIFY_URL           KEEP_RENEWING: address in this pod that gets a POST when a file has changed
Set by the admission policy:
  ANNOTATIONS_PATH     directory with a file for each annotation that asks for secrets
  RESTART_CONTAINERS   the containers to restart after a change, with their own liveness probes
  INJECTION_PROBLEMS   what is wrong with the annotations: it is reported, with exit code 2
What to trust, whatever a push says (recommended):
  VAULT_ADDR           Vault's address; the ones below need it
  VAULT_CACERT         file of PEM CA certificates that verify Vault (the system's)
  VAULT_CACERT_BYTES   those certificates themselves, instead of a file
  VAULT_TLS_SERVER_NAME  the name in Vault's certificate (the host of VAULT_ADDR)
  VAULT_NAMESPACE      Vault's namespace (none)
  VAULT_APPROLE        the only role whose secret_ids are accepted (any)
  VAULT_APPROLE_MOUNT  where the AppRole auth method is mounted (approle)

Exit codes: 0 the credential is written (KEEP_RENEWING: and revoked at the end); 1 it is not;
            2 the environment or the command line is wrong; 3 KEEP_RENEWING: the token cannot be renewed
            any more, another one is pushed at the next start; 143 stopped by SIGTERM
`;
