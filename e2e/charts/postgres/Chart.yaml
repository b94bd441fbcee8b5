apiVersion: v2
name: postgres
description: A PostgreSQL that takes a Kubernetes Secret by its name, as public charts do. It knows nothing of Vault.
version: 1.0.0
