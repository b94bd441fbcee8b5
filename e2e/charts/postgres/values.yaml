# A Secret with the keys password, tls.crt, tls.key and ca.crt.
existingSecret: ''
# The node reaches no registry, so an image without a shell borrows the node's programs: these paths are mounted into it.
image: ''
hostPaths: []
programs: { initdb: '', postgres: '', pgbench: '' }
