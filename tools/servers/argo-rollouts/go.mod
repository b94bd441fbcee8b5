module kubernetes-vault/tools/servers/argo-rollouts

go 1.26.10

// The programs are built in a copy of this module, whose own go.sum pins all others.
require github.com/argoproj/argo-rollouts v1.11.0
