apiVersion: v2
name: sample-chart
description: Stands in for a third-party chart. It reads a Kubernetes Secret, and knows nothing of Vault.
version: 1.0.0
