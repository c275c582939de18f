apiVersion: v2
name: assent
description: A transaction coordinator for keys, databases and services in several datacenters
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.30.0-0"
