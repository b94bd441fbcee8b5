module kubernetes-vault/tools/servers/argo-cd

go 1.26.0

// The program is built in a copy of this module, whose own go.sum pins all others. Version 3.5 can't be built
// this way, because its module leaves out the folder gitops-engine.
require github.com/argoproj/argo-cd/v3 v3.2.12
