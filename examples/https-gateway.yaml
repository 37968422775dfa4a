# The website of https.yaml behind a Gateway. Needs: trimast addon enable certificates --set gateway-api=true
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: shop
  annotations:
    cert-manager.io/cluster-issuer: acme
spec:
  gatewayClassName: traefik
  listeners:
    - name: https
      protocol: HTTPS
      port: 443
      hostname: shop.example.test
      tls:
        certificateRefs: [{ name: shop-tls }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: shop
spec:
  parentRefs: [{ name: shop }]
  rules:
    - backendRefs: [{ name: website, port: 80 }]
