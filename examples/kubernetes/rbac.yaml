# An account that may only read the EndpointSlices of one namespace.
apiVersion: v1
kind: ServiceAccount
metadata: { name: confetd }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: confetd }
rules:
  - { apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: confetd }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: confetd }
subjects:
  - { kind: ServiceAccount, name: confetd }
