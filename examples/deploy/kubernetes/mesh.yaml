apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 3
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {app: shop, component: service}
  template:
    metadata:
      labels: {app: shop, component: service}
      # The gossip port bypasses the sidecar in both directions.
      annotations:
        traffic.sidecar.istio.io/excludeInboundPorts: "4711"
        traffic.sidecar.istio.io/excludeOutboundPorts: "4711"
        config.linkerd.io/skip-inbound-ports: "4711"
        config.linkerd.io/skip-outbound-ports: "4711"
    spec:
      terminationGracePeriodSeconds: 45
      # Spreads the pods, so that a lost node takes few of them.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: shop, component: service}
      # Kubernetes' Service variables could be mistaken for settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        # Gives the volumes to this group, so that the program can use them.
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: shop
          image: registry.example.com/shop:1
          env:
            - {name: CLUSTER_GOSSIP_CLUSTER, value: shop}
            - {name: CLUSTER_GOSSIP_BIND, value: ":4711"}
            - {name: CLUSTER_GOSSIP_REGISTRY, value: shop-gossip}
            - {name: CLUSTER_GOSSIP_SECRET_FILE, value: /etc/shop/secret}
            - {name: CLUSTER_GOSSIP_LOG_LEVEL, value: info}
          ports:
            - {name: udp-gossip, containerPort: 4711, protocol: UDP}
            - {name: tcp-gossip, containerPort: 4711, protocol: TCP}
            - {name: http, containerPort: 8080, protocol: TCP}
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
          # Keeps serving until the proxies of Services and Ingresses have dropped the pod.
          lifecycle:
            preStop:
              exec: {command: [sleep, "5"]}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secret, mountPath: /etc/shop, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: shop-gossip, defaultMode: 0440}
