{{- if .Values.backup.existingClaim }}
{{- $own := list . "backup" -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "assent.name" . }}-backup
  labels: {{- include "assent.labels" $own | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels: {{- include "assent.labels" $own | nindent 12 }}
          annotations: {{ toJson (.Values.backup.podAnnotations | default dict) }}
        spec:
          {{- include "assent.pod" (list . .Values.backup) | nindent 10 }}
          automountServiceAccountToken: false
          restartPolicy: Never
          containers:
            - name: backup
              command: [/scripts/backup]
              {{- include "assent.container" (list . .Values.backup) | nindent 14 }}
                - {name: ASSENT_CREDENTIALS, value: /secrets/client/credentials}
                - {name: KEEP, value: {{ int .Values.backup.keep | quote }}}
              volumeMounts:
                - {name: scripts, mountPath: /scripts}
                - {name: client, mountPath: /secrets/client}
                - {name: backups, mountPath: /backups}
          volumes:
            {{- include "assent.scriptsVolume" . | nindent 12 }}
            {{- include "assent.clientVolume" $own | nindent 12 }}
            - name: backups
              persistentVolumeClaim: {claimName: {{ quote .Values.backup.existingClaim }}}
{{- end }}
