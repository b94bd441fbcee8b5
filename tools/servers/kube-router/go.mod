module kubernetes-vault/tools/servers/kube-router

go 1.26.0

// The program is built in a copy of this module, whose own go.sum pins all others.
require github.com/cloudnativelabs/kube-router/v2 v2.1.0
