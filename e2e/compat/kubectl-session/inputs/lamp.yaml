apiVersion: session.example.com/v1
kind: Lamp
metadata: { name: desk }
spec: { colour: green, count: 2 }
