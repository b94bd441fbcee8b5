# For deploy/components/argo-rollouts. The file is here because a chart can read only its own folder.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - guard.yaml
