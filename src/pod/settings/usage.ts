/**
 * The exit codes. `spent` means that the token cannot be renewed any further or has lost its rights. A native sidecar
 * then exits, so that it gets a new token when the kubelet restarts it.
 */
export const EXIT = { written: 0, failed: 1, badSettings: 2, spent: 3 } as const;

/** What `kubernetes-vault-init --help` prints. */
export const USAGE = `kubernetes-vault-init: gets the pod's Vault credential and secrets, and writes them for the app

Usage: kubernetes-vault-init            run, configured by the environment variables below
       kubernetes-vault-init check      print the files and the policy for VAULT_SECRETS, without Vault
       kubernetes-vault-init version    print the version
       kubernetes-vault-init --help     print this help

Authentication (set one of these):
  VAULT_ROLE_ID        the AppRole's role_id; the controller pushes its secret_id
  VAULT_ROLE_ID_LOGIN  use the AppRole of the pod's namespace; specifies the JWT role that can read its role_id
  VAULT_ROLE           a Kubernetes or JWT role: log in with the service account, without a push
For the last two, which require VAULT_ADDR:
  VAULT_LOGIN_MOUNT    where the Kubernetes or JWT auth method is mounted (kubernetes)
  VAULT_LOGIN_TOKEN_FILE  the service account token (/var/run/secrets/kubernetes.io/serviceaccount/token)
  VAULT_KV_FOLDER      the folders' parent, or a path with {namespace}, for paths that begin with ./ (none)
General settings (defaults in parentheses; "NAME:" means that a setting applies only with NAME):
  CREDENTIALS_PATH     directory for the credential files (/var/run/secrets/boostport.com)
  CREDENTIALS_MODE     the files' octal mode, at most 0664 and readable by the owner (0444)
  SUBPATH_COPY         true: also write the files to the directory ..files, for subPath mounts (false)
  TOKEN_FILE           also write the bare token to this file (mount its directory, not the file)
  KEEP_RENEWING        true: run as a native sidecar that renews the token, and revokes it on exit (false)
  REVOKE_ON_EXIT       false: don't revoke a sidecar's token, or an unused token, on exit (true)
  LIVENESS_PERIOD      the period of a sidecar's liveness probe; a restart by that probe revokes nothing (none)
  STARTUP_GRACE_PERIOD  the startup probe's own grace period; a sidecar that outlives it revokes its token (none)
  STATE_PATH           private directory that keeps the token and leases across restarts of a sidecar;
                       without KEEP_RENEWING, they are left there for a sidecar that follows (none)
  POD_UID              STATE_PATH: the pod's UID; another pod's state is discarded (from the kubelet's mounts)
  RETRIEVE_TOKEN       false: write vault-secret-id instead of logging in (true)
  UNWRAP_SECRET        false: write vault-wrapped-secret-id instead; requires RETRIEVE_TOKEN=false (true)
  TIMEOUT              how long to wait for a credential, such as 1m30s (5m)
  LOG_LEVEL            debug, info, warn or error (debug)
  LISTEN_ADDRESS       IP address to listen on (all, IPv4 and IPv6)
  LISTEN_PORT          port to listen on (50000)
  CONTROLLERS_ADDRESS  VAULT_ROLE_ID_LOGIN: HOST:PORT to connect to, if inbound connections are blocked (none)
  VAULT_CLIENT_CERT    PEM certificate file, for a Vault that requires client certificates (none)
  VAULT_CLIENT_KEY     the PEM file with that certificate's key
  HTTPS_PROXY          proxy for Vault; HTTP_PROXY and NO_PROXY also apply (none)
  VAULT_PROXY_ADDR     proxy for Vault that overrides those three (none)
Secrets as files:
  VAULT_SECRETS        one line per file, such as db.json = database/creds/shop
  TEMPLATES_PATH       directory of templates, each rendered to a file of the same name
  TEMPLATE_DELIMITERS  left and right delimiters of template actions ({{ }})
  WRITE_TOKEN          whether to write vault-token (true without secrets, false with them)
  WAIT_FOR_SECRETS     true: wait for a missing secret or field until TIMEOUT, which then defaults to 30m (false)
  SECRETS_REFRESH      KEEP_RENEWING: how often secrets are read again, or checked for revocation (5m)
  SECRETS_MIN_REFRESH  KEEP_RENEWING: time between refreshes if vault-refresh-at keeps changing (30s)
  NOTIFY_URL           KEEP_RENEWING: address in this pod that receives a POST when a file changes
  REPORT_VERSIONS      true: report the secrets' versions in the termination message, for rollouts (false)
  VERSIONS_PATH        REPORT_VERSIONS: directory of the ConfigMap kubernetes-vault-versions; the versions
                       that it records for the pod's revision are read instead of the latest (none)
  POD_TEMPLATE_HASH    VERSIONS_PATH: the pod's label pod-template-hash, which identifies its revision
  CONTROLLER_REVISION_HASH  VERSIONS_PATH: its label controller-revision-hash, used if the other is empty
Set by the admission policy:
  ANNOTATIONS_PATH     directory with a file for each annotation that requests secrets
  SECRET_REFERENCES    the variables and volumes that reference a virtual Secret, as JSON
  RUNS_TO_COMPLETION   true in a pod that runs to completion, such as a Job's
  ON_EXPIRY            ignore: don't warn in advance that an environment variable will expire
  RESTART_CONTAINERS   the containers to restart after a change, with their own liveness probes
  RESTART_PROBES       the period, timeout, grace period and headers of those probes
  APP_START_SECONDS    how long the app may take to start; restarts are spread over ten times that
  KEEPS_EMPTY_VALUES   true: the app's variables have an empty default, so an empty secret needs no warning
  APP_FOLDER           directory of the app's files, which may be inside the volume of a virtual Secret
  INJECTION_PROBLEMS   errors in the annotations, to report with exit code 2
Fixed Vault settings, which override those that the controller pushes (recommended):
  VAULT_ADDR           Vault's address; the variables below require it
  VAULT_CACERT         PEM file with the only CAs that verify Vault (the system's)
  VAULT_CACERT_BYTES   those certificates themselves, instead of a file
  VAULT_TLS_SERVER_NAME  the name in Vault's certificate (the host of VAULT_ADDR)
  VAULT_NAMESPACE      Vault's namespace (none)
  VAULT_APPROLE        the only role whose secret_ids are accepted (any; VAULT_ROLE_ID_LOGIN: POD_NAMESPACE)
  VAULT_APPROLE_MOUNT  where the AppRole auth method is mounted (approle)

Exit codes: 0 the credential was written (KEEP_RENEWING: and revoked on exit); 1 it was not written;
            2 the environment or the command line is invalid; 3 KEEP_RENEWING: the token cannot be renewed
            any further or has lost its permissions, and a new one is pushed on restart (with VAULT_ROLE, it
            logs in again instead); 143 stopped by SIGTERM
`;
