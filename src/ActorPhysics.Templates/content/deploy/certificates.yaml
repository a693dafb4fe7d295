# Needs cert-manager. It renews the certificates, and the nodes reload them.
# Without it, create the three secrets bank-*-tls yourself, each with tls.crt, tls.key and ca.crt.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: { name: bank-root }
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: bank-authority }
spec:
  secretName: bank-authority
  commonName: bank authority
  isCA: true
  duration: 87600h
  privateKey: { rotationPolicy: Never }  # certificates from before a renewal stay valid
  issuerRef: { name: bank-root }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: { name: bank }
spec:
  ca: { secretName: bank-authority }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: bank-node }
spec:
  secretName: bank-node-tls
  commonName: node.bank
  dnsNames: [node-1.bank, node-2.bank, node-3.bank]
  usages: [digital signature, key encipherment, server auth, client auth]
  issuerRef: { name: bank }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: bank-admin }
spec:
  secretName: bank-admin-tls
  commonName: admin.bank
  dnsNames: [admin.bank]
  usages: [digital signature, key encipherment, client auth]
  issuerRef: { name: bank }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: bank-metrics }
spec:
  secretName: bank-metrics-tls
  commonName: metrics.bank
  dnsNames: [metrics.bank]
  usages: [digital signature, key encipherment, client auth]
  issuerRef: { name: bank }
