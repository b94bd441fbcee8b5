module kubernetes-vault/tools/servers/argo-cd

go 1.26.0

// The program is built in a copy of this module, whose own go.sum pins all others. The module of 3.2.12 doesn't
// compile, and that of 3.5 leaves out the folder gitops-engine.
require github.com/argoproj/argo-cd/v3 v3.2.11
