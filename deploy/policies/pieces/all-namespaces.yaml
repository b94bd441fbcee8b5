# Unlike the mutating policies, this one also sees the namespaces whose pods get no secrets, in order to say so.
matchPolicy: Equivalent
objectSelector: {}
namespaceSelector: {}
