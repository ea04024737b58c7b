{{/* What the pods of nodes and of jobs have in common. */}}

{{- define "klamm.podSettings" -}}
automountServiceAccountToken: false
{{- /* The variables of a Service named kafka would be read as settings. */}}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
{{- range . }}
  - name: {{ . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "klamm.container" -}}
name: klamm
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
{{- end }}

{{/* The variables of scripts/profile. */}}
{{- define "klamm.profileVariables" -}}
- {name: XDG_CONFIG_HOME, value: /tmp/config}
- {name: PROTOCOL, value: {{ include "klamm.protocol" . }}}
- name: BROKERS
  value: {{ include "klamm.addresses" (dict "root" . "role" "broker" "port" 9094 "count" (include "klamm.factor" .)) }}
{{- end }}

{{- define "klamm.volumes" -}}
- {name: tmp, emptyDir: {medium: Memory, sizeLimit: 16Mi}}
{{- with .Values.tls.secretName }}
- {name: tls, secret: {secretName: {{ . | quote }}}}
{{- end }}
{{- with .Values.auth.secretName }}
- {name: passwords, secret: {secretName: {{ . | quote }}}}
{{- end }}
{{- end }}

{{- define "klamm.mounts" -}}
- {name: tmp, mountPath: /tmp}
{{- if .Values.tls.secretName }}
- {name: tls, mountPath: /mnt/tls, readOnly: true}
{{- end }}
{{- if .Values.auth.secretName }}
- {name: passwords, mountPath: /mnt/passwords, readOnly: true}
{{- end }}
{{- end }}

{{/* A hook that runs `script` with the rights of a node. */}}
{{- define "klamm.job" -}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "klamm.name" .root }}-{{ .name }}
  namespace: {{ .root.Release.Namespace | quote }}
  labels: {{- include "klamm.labels" .root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ .hooks }}
    helm.sh/hook-weight: {{ .weight | default 0 | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {app.kubernetes.io/name: klamm-job, app.kubernetes.io/instance: {{ .root.Release.Name | quote }}}
      annotations: {{ toJson .root.Values.brokers.podAnnotations }}
    spec:
      {{- include "klamm.podSettings" .root | nindent 6 }}
      restartPolicy: Never
      nodeSelector: {{ toJson .root.Values.brokers.nodeSelector }}
      tolerations: {{ toJson .root.Values.brokers.tolerations }}
      containers:
        - {{ include "klamm.container" .root | nindent 10 | trim }}
          command: [bash, -c, {{ printf "%s\n%s" (.root.Files.Get "scripts/profile") .script | replace "$" "$$" | quote }}]
          env: {{- include "klamm.profileVariables" .root | nindent 12 }}
          resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 512Mi}}
          volumeMounts: {{- include "klamm.mounts" .root | nindent 12 }}
      volumes: {{- include "klamm.volumes" .root | nindent 8 }}
{{- end }}
