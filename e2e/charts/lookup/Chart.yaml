apiVersion: v2
name: lookup
description: Reads a Secret while it is rendered, as many charts do.
version: 1.0.0
