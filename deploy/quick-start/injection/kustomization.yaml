# The admission policy for the overlay's controllers, and the named AppRole sample-app (Kubernetes 1.36 or later).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - settings.yaml
components:
  - ../../components/injection
# By this label, `down` finds the objects.
labels:
  - pairs:
      kubernetes-vault-quick-start: plain
