{{- $store := include "klamm.store" . | fromJson }}
{{- with $store.serviceAccountAnnotations }}
# The identity of the brokers towards the bucket. It has no rights in Kubernetes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "klamm.name" $ }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "klamm.labels" $ | nindent 4 }}
  annotations: {{ toJson . }}
automountServiceAccountToken: false
{{- end }}
