apiVersion: v2
name: shop
description: A chart with everything that Helm does with a cluster.
version: 1.0.0
appVersion: "1"
