apiVersion: v2
name: migration-hook
description: Migrates a database before each installation and upgrade, with a user from Vault.
version: 1.0.0
