# The CA of `up --secured`: a second Vault, in a pod that Pod Security allows in restricted namespaces.
apiVersion: v1
kind: Pod
metadata:
  name: external-ca
  namespace: vault
  labels: {app: external-ca}
spec:
  automountServiceAccountToken: false
  restartPolicy: Never
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: external-ca
      image: openbao/openbao:2.7.2
      command:
        - bao
        - server
        - -dev
        - -dev-listen-address=127.0.0.1:8200
      env:
        - {name: HOME, value: /home/vault}
        - {name: VAULT_ADDR, value: "http://127.0.0.1:8200"}
      readinessProbe:
        exec:
          command:
            - bao
            - status
        periodSeconds: 1
      resources:
        requests: {cpu: 50m, memory: 128Mi}
        limits: {memory: 512Mi}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: home, mountPath: /home/vault}
  volumes:
    - name: home
      emptyDir: {medium: Memory, sizeLimit: 1Mi}
