# One member with a volume, which keeps the shared values for pods that have none.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shop-agent
spec:
  replicas: 1
  serviceName: shop-gossip
  selector:
    matchLabels: {app: shop, component: agent}
  template:
    metadata:
      # `app` puts the agent behind the headless Service and inside the NetworkPolicy.
      labels: {app: shop, component: agent}
    spec:
      terminationGracePeriodSeconds: 40
      # Kubernetes' Service variables could be mistaken for settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        # Gives the volumes to this group, so that the agent can use them.
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: agent
          image: registry.example.com/shop:1
          command: [cluster-gossip, agent]
          env:
            - {name: CLUSTER_GOSSIP_CLUSTER, value: shop}
            - {name: CLUSTER_GOSSIP_BIND, value: ":4711"}
            - {name: CLUSTER_GOSSIP_REGISTRY, value: shop-gossip}
            - {name: CLUSTER_GOSSIP_SECRET_FILE, value: /etc/shop/secret}
            - {name: CLUSTER_GOSSIP_LOG_LEVEL, value: info}
            - {name: CLUSTER_GOSSIP_SHARED_FILE, value: /var/lib/shop/shared}
          ports:
            - {name: udp-gossip, containerPort: 4711, protocol: UDP}
            - {name: tcp-gossip, containerPort: 4711, protocol: TCP}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secret, mountPath: /etc/shop, readOnly: true}
            - {name: state, mountPath: /var/lib/shop}
      volumes:
        - name: secret
          secret: {secretName: shop-gossip, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
