apiVersion: certificates.k8s.io/v1
kind: ClusterTrustBundle
metadata: { name: "example.com:mesh:roots" }
spec:
  signerName: example.com/mesh
  trustBundle: |
    -----BEGIN CERTIFICATE-----
    MIHrMIGeoAMCAQICARAwBQYDK2VwMA0xCzAJBgNVBAMTAmNhMB4XDTI2MDEwMjAw
    MDAwMFoXDTI2MDExMjAwMDAwMFowDTELMAkGA1UEAxMCY2EwKjAFBgMrZXADIQDh
    sMkECqF8BHgeVMvGU+4hmJgy5GmEEvudxdvuQ+r2mKMjMCEwDgYDVR0PAQH/BAQD
    AgIEMA8GA1UdEwEB/wQFMAMBAf8wBQYDK2VwA0EAucxuZfjEFGky8rQ56A+Yzrcp
    YvChAZdMe3a3chXeefYxIg+vRXaajimm2GXwGDRPwPLMdd38ZQruPvWHZbfZBw==
    -----END CERTIFICATE-----
---
apiVersion: certificates.k8s.io/v1
kind: PodCertificateRequest
metadata: { name: web }
spec:
  signerName: example.com/mesh
  podName: web
  podUID: pod-uid
  serviceAccountName: default
  serviceAccountUID: account-uid
  nodeName: node
  nodeUID: node-uid
  unverifiedUserAnnotations: { example.com/role: server }
  stubPKCS10Request: MH8wMwIBADAAMCowBQYDK2VwAyEAV5zqXQGqShxsiyHplFFwURx/N4IWR8Jf+X42xjF3DOOgADAFBgMrZXADQQBSH2pJd1m96sVT7TI2iZYP9eT7kWt3XcHMrOMOzyw1SgXuYU6lVOt0Ypyyd/7ayg5u9mz4PQ7KOOnLJR0p680N
