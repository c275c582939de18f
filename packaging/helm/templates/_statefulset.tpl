{{/* The StatefulSet of the datacenters or of one participant, with its external Service if it has an address. It takes
     a dictionary of `root`, `name`, `component`, `values`, `address`, `ports`, and `places`, which has a name for each pod.
     A standby also has `apart`, the selector of the pods that should run elsewhere. With `hasPeers`, the admin pod
     restarts the pod after a change. */}}
{{- define "assent.statefulSet" -}}
{{- $root := .root }}
{{- $own := list $root .component }}
{{- $kind := ternary "database" "service" (empty .values.service) }}
{{- $isDatacenter := eq .component "datacenter" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .name }}
  labels: {{- include "assent.labels" $own | nindent 4 }}
spec:
  serviceName: {{ include "assent.name" $root }}
  replicas: {{ len .places }}
  # No pod is ready without a quorum, so all must start together. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy: {{ ternary "{type: OnDelete, rollingUpdate: null}" "{type: RollingUpdate}" (not (not .hasPeers)) }}
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "assent.selector" $own | nindent 6 }}
  template:
    metadata:
      labels: {{- include "assent.labels" $own | nindent 8 }}
        assent-node: "true"
      annotations: {{ toJson (.values.podAnnotations | default dict) }}
    spec:
      {{- include "assent.pod" (list $root .values) | nindent 6 }}
      automountServiceAccountToken: false
      {{- if gt (len .places) 1 }}
      topologySpreadConstraints:
        - topologyKey: {{ quote $root.Values.zones.topologyKey }}
          maxSkew: 1
          {{- if $root.Values.zones.required }}
          minDomains: {{ without .places "-" | len }}
          {{- end }}
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" $root.Values.zones.required }}
          labelSelector:
            matchLabels: {{- include "assent.selector" $own | nindent 14 }}
            {{- $idle := list }}
            {{- range $i, $place := .places }}
              {{- if eq $place "-" }}
                {{- $idle = append $idle (printf "%s-%d" $.name $i) }}
              {{- end }}
            {{- end }}
            {{- if $idle }}
            # The idle pod of a removed datacenter does not occupy its zone.
            matchExpressions: [{key: statefulset.kubernetes.io/pod-name, operator: NotIn, values: {{ toJson $idle }}}]
            {{- end }}
      {{- else if .apart }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" $root.Values.zones.topologyKey | uniq }}
        - {topologyKey: {{ quote . }}, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {{ toJson $.apart }}}
        {{- end }}
      {{- end }}
      containers:
        - name: assent
          command: [/scripts/node, run]
          {{- include "assent.container" (list $root .values) | nindent 10 }}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: PLACES, value: {{ join " " .places | quote }}}
            - name: REPLACE
              value: kubectl exec -it -n {{ $root.Release.Namespace }} deploy/{{ include "assent.name" $root }}-admin -- assent {{ ternary "datacenter" "node" $isDatacenter }} replace
            - {name: ASSENT_ADDRESS, value: {{ .address | default (print "$(POD_NAME)." (include "assent.domain" $root)) | quote }}}
            - {name: ASSENT_LISTEN, value: {{ quote $root.Values.listenHost }}}
            - {name: ASSENT_JOIN_SECRET_FILE, value: /secrets/join/secret}
            - {name: ASSENT_LOG_LEVEL, value: {{ $root.Values.logLevel }}}
            {{- if and .values.database .values.existingSecret }}
            - name: {{ ternary "PGPASSWORD" "MYSQL_PWD" (hasPrefix "postgres" .values.database) }}
              valueFrom:
                secretKeyRef: {name: {{ quote .values.existingSecret }}, key: password, optional: true}
            {{- end }}
          ports:
            {{- range .ports }}
            - {name: tcp-{{ . }}, containerPort: {{ . }}}
            {{- end }}
          startupProbe:
            exec: {command: [/scripts/node, alive]}
            periodSeconds: 5
            timeoutSeconds: 20
            failureThreshold: {{ div .values.startupSeconds 5 }}
          livenessProbe:
            exec: {command: [/scripts/node, alive]}
            timeoutSeconds: 20
          readinessProbe:
            exec: {command: [/scripts/node, ready]}
            timeoutSeconds: 20
            failureThreshold: 2
          volumeMounts:
            - {name: data, mountPath: /var/lib/assent}
            - {name: tmp, mountPath: /tmp}
            - {name: scripts, mountPath: /scripts}
            - {name: join, mountPath: /secrets/join}
            - {name: client, mountPath: /secrets/client}
            {{- if .values.existingSecret }}
            - {name: {{ $kind }}, mountPath: /secrets/{{ $kind }}}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- include "assent.scriptsVolume" $root | nindent 8 }}
        {{- include "assent.clientVolume" (list $root "probe") | nindent 8 }}
        - name: join
          secret: {secretName: {{ include "assent.joinSecret" $root }}, defaultMode: 0440}
        {{- if .values.existingSecret }}
        - name: {{ $kind }}
          secret: {secretName: {{ quote .values.existingSecret }}, defaultMode: 0440}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .values.storage.size }}}
{{- if .address }}
{{- $service := mergeOverwrite (deepCopy $root.Values.externalService) (.values.externalService | default dict) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}-external
  labels: {{- include "assent.labels" $own | nindent 4 }}
  annotations: {{ toJson $service.annotations }}
spec:
  {{- omit $service "annotations" | toYaml | nindent 2 }}
  publishNotReadyAddresses: true
  selector: {{- include "assent.selector" $own | nindent 4 }}
  ports:
    {{- range .ports }}
    - {name: tcp-{{ . }}, port: {{ . }}}
    {{- end }}
{{- end }}
{{- end }}
