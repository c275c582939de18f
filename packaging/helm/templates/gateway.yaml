{{- $name := print (include "assent.name" .) "-gateway" }}
{{- $own := list . "gateway" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "assent.labels" $own | nindent 4 }}
  annotations: {{ toJson .Values.gateway.service.annotations }}
spec:
  {{- omit .Values.gateway.service "annotations" | toYaml | nindent 2 }}
  selector: {{- include "assent.selector" $own | nindent 4 }}
  ports:
    - {name: https, port: 7080}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "assent.labels" $own | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "assent.selector" $own | nindent 6 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "assent.labels" $own | nindent 4 }}
spec:
  replicas: {{ .Values.gateway.replicas }}
  selector:
    matchLabels: {{- include "assent.selector" $own | nindent 6 }}
  template:
    metadata:
      labels: {{- include "assent.labels" $own | nindent 8 }}
      annotations: {{ toJson (.Values.gateway.podAnnotations | default dict) }}
    spec:
      {{- include "assent.pod" (list . .Values.gateway) | nindent 6 }}
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - topologyKey: {{ quote .Values.zones.topologyKey }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "assent.selector" $own | nindent 14 }}
      containers:
        - name: gateway
          command:
            - assent-gateway
            - --listen={{ .Values.listenHost }}:7080
            - --tokens=/secrets/token/token
            - --tls-cert=/secrets/tls/tls.crt
            - --tls-key=/secrets/tls/tls.key
            {{- with .Values.localDatacenter }}
            - --dc={{ . }}
            {{- end }}
          args: {{ toJson .Values.gateway.args }}
          {{- include "assent.container" (list . .Values.gateway) | nindent 10 }}
            - {name: ASSENT_CREDENTIALS, value: /secrets/client/credentials}
          ports:
            - {name: https, containerPort: 7080}
          livenessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /livez}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {scheme: HTTPS, port: https, path: /readyz}
            periodSeconds: 5
            timeoutSeconds: 5
          # The Service needs a moment to stop sending new connections.
          lifecycle:
            preStop: {sleep: {seconds: 5}}
          volumeMounts:
            - {name: client, mountPath: /secrets/client}
            - {name: token, mountPath: /secrets/token}
            - {name: tls, mountPath: /secrets/tls}
      volumes:
        {{- include "assent.clientVolume" $own | nindent 8 }}
        - name: token
          secret: {secretName: {{ include "assent.tokenSecret" . }}, defaultMode: 0440}
        - name: tls
          secret: {secretName: {{ include "assent.tlsSecret" . }}, defaultMode: 0440}
