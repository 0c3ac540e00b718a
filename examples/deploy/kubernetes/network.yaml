apiVersion: v1
kind: Service
metadata:
  name: shop-gossip
spec:
  # Headless: the name resolves to the addresses of all pods.
  clusterIP: None
  # Pods must find each other to become ready, and a registry must list all that run.
  publishNotReadyAddresses: true
  selector: {app: shop}
  ports:
    - {name: udp-gossip, port: 4711, protocol: UDP}
    - {name: tcp-gossip, port: 4711, protocol: TCP}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: shop
spec:
  podSelector:
    matchLabels: {app: shop}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app: shop}
      ports:
        - {port: 4711, protocol: UDP}
        - {port: 4711, protocol: TCP}
    - ports:
        - {port: 8080, protocol: TCP}
