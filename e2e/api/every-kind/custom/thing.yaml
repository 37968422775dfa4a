apiVersion: every-kind.example.com/v1
kind: Thing
metadata: { name: thing }
spec:
  color: "on"
  port: "80"
  parts: [{ name: b, none: null }, { name: "1" }]
  free: { "yes": "no", number: 1.0, large: 12345678901, list: [[], {}, ""], inner: { word: "~" } }
