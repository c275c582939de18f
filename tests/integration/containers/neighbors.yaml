# What docs/guides/kubernetes.md expects to exist: a database, a service, and a claim for backups. The service runs
# outside the cluster.
apiVersion: v1
kind: Pod
metadata: {name: postgres, labels: {app: postgres}}
spec:
  nodeName: node1
  securityContext: {runAsNonRoot: true, runAsUser: 65534, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: postgres
      image: postgres:15
      imagePullPolicy: Never
      resources: {requests: {cpu: 250m}}
      args: [postgres, -c, max_prepared_transactions=200, -k, /tmp]
      env:
        - {name: PGDATA, value: /tmp/data}
        - {name: PGHOST, value: /tmp}
        - {name: POSTGRES_DB, value: bank}
        - {name: POSTGRES_USER, value: app}
        - {name: POSTGRES_PASSWORD, value: PASSWORD}
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
---
apiVersion: v1
kind: Service
metadata: {name: postgres}
spec: {selector: {app: postgres}, ports: [{port: 5432}]}
---
apiVersion: v1
kind: Service
metadata: {name: seats}
spec: {ports: [{port: 8001}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: seats, labels: {kubernetes.io/service-name: seats}}
addressType: IPv4
ports: [{name: "", port: 8001}]
endpoints: [{addresses: [10.50.0.1]}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
