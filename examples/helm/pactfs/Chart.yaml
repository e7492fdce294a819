apiVersion: v2
name: pactfs
description: A coordination service with ZooKeeper's protocol, and a filesystem for each team's pods
type: application
version: 2.0.0
appVersion: 2.0.0
kubeVersion: ">=1.27.0-0"
